vaultd_lying = executable('pleiad-vaultd-lying', 'lying.c', 'edit.c', 'parcel.c', 'voucher.c',
  include_directories: root_inc, link_whole: lib_vaultd, link_with: vaultd_libs, dependencies: vaultd_deps + [tee_sim_dep],
  link_args: ['-Wl,--wrap=pl_api_write', '-Wl,--wrap=pl_tls_ctx_new', '-Wl,--wrap=pl_conn_budget',
    '-Wl,--wrap=pl_h2_stream_new', '-Wl,--wrap=pl_respond', '-Wl,--wrap=pl_call_route', '-Wl,--wrap=pl_signed_make',
    '-Wl,--wrap=pl_signed_make_as', '-Wl,--wrap=pl_frost_sign,--wrap=pl_agree_part', '-Wl,--wrap=pl_subkeys_wrap',
    '-Wl,--wrap=pl_subkeys_unwrap', '-Wl,--wrap=pl_shamir_add_term,--wrap=pl_parcel_send',
    '-Wl,--wrap=pl_policy_voucher_offer,--wrap=pl_ecdsa_sign_part'])
vaultd_wordless = executable('pleiad-vaultd-wordless', 'wordless.c', include_directories: root_inc,
  link_whole: lib_vaultd, link_with: vaultd_libs, dependencies: vaultd_deps + [tee_sim_dep],
  link_args: '-Wl,--wrap=pl_api_write')
vaultd_older = executable('pleiad-vaultd-older', 'older.c', include_directories: root_inc,
  link_whole: lib_vaultd, link_with: vaultd_libs, dependencies: vaultd_deps + [tee_sim_dep],
  link_args: '-Wl,--wrap=pl_server_start')
