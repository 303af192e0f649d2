# libpleiad against real vaults on simulated machines; world.py starts them and ends them by pid.
client_probe = executable('client_probe', 'probe.c', include_directories: test_inc,
  dependencies: client_sim_dep, link_with: core_libs)
test('client_combine', executable('test_combine', 'test_combine.c', c_args: test_args,
  include_directories: test_inc, dependencies: client_sim_dep, link_with: [lib_test] + core_libs), suite: ['client', 'unit'],
  protocol: 'tap')
test('client_store', executable('test_local_store', 'test_local_store.c', c_args: test_args,
  include_directories: test_inc, dependencies: client_sim_dep, link_with: [lib_test] + core_libs), suite: ['client', 'unit'],
  protocol: 'tap')
test('client_audit_sentences', executable('test_audit_sentences', 'test_audit_sentences.c', c_args: test_args,
  include_directories: test_inc, dependencies: client_sim_dep, link_with: [lib_test] + core_libs), suite: ['client', 'unit'],
  protocol: 'tap')
relay = executable('relay', 'relay.c', include_directories: test_inc, link_with: core_libs,
  dependencies: crypto_deps + [net_dep, platform_dep])
strangers = executable('strangers', 'strangers.c', include_directories: test_inc,
  link_with: core_libs, dependencies: crypto_deps + [net_dep, platform_dep])
# A vault with a record of all that it learns: see witness.c.
vaultd_witness = executable('pleiad-vaultd-witness', 'witness.c', '../registry/record.c',
  include_directories: root_inc, link_whole: lib_vaultd, link_with: vaultd_libs,
  dependencies: vaultd_deps + [tee_sim_dep],
  link_args: ['-Wl,--wrap=pl_tls_read', '-Wl,--wrap=pl_h2_header', '-Wl,--wrap=pl_h2_data',
              '-Wl,--wrap=pl_conn_begin_session', '-Wl,--wrap=pl_frame_add'])
python = find_program('python3')
client_env = {
  'PROBE': client_probe.full_path(), 'PLEIAD': pleiad.full_path(), 'SIMD': simd.full_path(),
  'VAULTD': vaultd_sim.full_path(), 'LYING': vaultd_lying.full_path(), 'RELAY': relay.full_path(), 'STRANGERS': strangers.full_path(),
  'EXAMPLE': example_recover.full_path(),
  'SOURCE': meson.project_source_root(), 'PYTHONDONTWRITEBYTECODE': '1',
}
foreach name : ['recover', 'relay', 'restarted', 'split', 'stays', 'strangers']
  test('client_' + name, name in ['stays', 'strangers'] ? unsimulated : simulated,
    args: ['python3', files(name + '.py')], env: client_env,
    suite: 'client',
    depends: [client_probe, relay, strangers, pleiad, simd, vaultd_sim, vaultd_lying, example_recover],
    protocol: 'tap', timeout: 240)
endforeach
test('client_join', simulated, args: ['python3', files('join.py')], suite: 'client', protocol: 'tap', timeout: 240,
  env: client_env + {'VAULTD': vaultd_witness.full_path()}, depends: [client_probe, pleiad, simd, vaultd_witness])
test('boundary', find_program('bash'), args: files('../simd/boundary.sh'), suite: 'simd', protocol: 'tap', timeout: 120,
  env: {'PLEIAD': pleiad.full_path(), 'SIMD': simd.full_path(), 'VAULTD': vaultd.full_path(),
        'VAULTD_SIM': vaultd_sim.full_path(), 'HARDWARE_APP': hardware_app.full_path(),
        'APP': client_probe.full_path(), 'PROVIDER': provider.full_path()},
  depends: [pleiad, simd, vaultd, vaultd_sim, hardware_app, client_probe, provider])
# Tests that call the client's decisions directly; see rows.h. Each MOCK() needs its name in `link_args`.
rows_dep = declare_dependency(dependencies: client_sim_dep,
  link_whole: static_library('pl_rows', 'rows.c', c_args: test_args, include_directories: test_inc),
  link_args: ',--wrap='.join('-Wl', 'pl_clock_about', 'pl_clock_mono_ms', 'pl_hsm_exchange', 'pl_round_get',
    'pl_round_run', 'pl_round_run_as', 'time'))
rows_args = {'c_args': test_args, 'include_directories': test_inc, 'dependencies': rows_dep,
  'link_with': [lib_test] + core_libs}
test('client_rules', executable('test_client_rules',
  'test_connections.c', 'test_creating.c', 'test_descriptors.c', 'test_provenance.c', 'test_recovering.c',
    'test_identities.c', 'test_placing.c', 'test_resharing.c', 'test_splitting.c', 'test_vault_lists.c',
  link_args: ',--wrap='.join('-Wl', 'pl_anchor_follow', 'pl_app_renew', 'pl_custody_keep_descriptor',
    'pl_custody_verify', 'pl_hsm_key_close', 'pl_hsm_key_open', 'pl_hsm_place', 'pl_hsm_refresh_start',
    'pl_keys_status', 'pl_pool_drop', 'pl_recover', 'pl_session_match', 'pl_sync_has_pins', 'pl_update_owner',
    'pl_update_read'),
  kwargs: rows_args), suite: 'unit', protocol: 'tap', timeout: 120)
test('client_pool', executable('test_client_pool', 'test_pool.c',
  link_args: ',--wrap='.join('-Wl', 'getpid', 'pl_link_close', 'pl_link_disown', 'pl_link_forget_requests',
    'pl_link_hand_over', 'pl_link_move', 'pl_link_settle', 'pl_link_step', 'pl_link_user', 'pl_link_waited_ms',
    'pl_session_match'),
  kwargs: rows_args), suite: 'unit', protocol: 'tap')
