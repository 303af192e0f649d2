# libpleiad: one set of objects; with the table of hardware back ends (libpleiad) or, for
# development and tests, with the one that also names simulated hardware (libpleiad-sim).
client_sources = files('anchor.c', 'app.c', 'approval.c', 'approve.c', 'ask.c', 'change.c', 'update.c', 'descriptor.c', 'error.c', 'fan.c', 'grant.c',
  'keys.c', 'list.c', 'place.c', 'recover.c', 'registry.c', 'report.c', 'resume.c', 'split.c', 'journal.c',
  'owner_grant.c', 'renew.c', 'token.c', 'use_document.c', 'vault.c', 'work.c')
subdir('base')
subdir('identity')
subdir('store')
subdir('hsm')
subdir('vault_list')
subdir('holds')
subdir('records')
subdir('threshold')
subdir('plan')
subdir('inventory')
subdir('repair')
subdir('custody')
subdir('creation')
subdir('keys')
subdir('admin')
subdir('approvals')
subdir('import')
subdir('team')
subdir('customers')
subdir('shares')
subdir('kv')
subdir('earlier')
subdir('backup')
subdir('custodians')
subdir('inbox')
subdir('logins')
subdir('requests')
subdir('history')
subdir('sdk')
lib_client = static_library('pl_client', client_sources, objects: vault_entry_objects,
  c_pch: pch / 'client.h', include_directories: root_inc,
  link_with: lib_platform, dependencies: [pkcs11_header, libssh_header, inbox_headers])
client_libs = [lib_client, lib_luks, lib_tlog, lib_trust, lib_policy, lib_threshold, lib_ledger, lib_key, lib_attest, lib_shamir, lib_api,
  lib_crypto, lib_base]
client_deps = crypto_deps + [net_dep, platform_dep, threads]
client_dep = declare_dependency(link_with: client_libs, dependencies: client_deps + [tee_hardware_dep])
client_sim_dep = declare_dependency(link_with: client_libs, dependencies: client_deps + [tee_sim_dep])

# What is installed: static and shared, exporting the names of include/pleiad and nothing else.
# libpleiad-sim is for development: the same, and it finds simulated hardware too.
client_whole = client_libs + [lib_net, lib_tls, lib_platform, lib_tee]
client_system = [openssl, libssl, sodium, nghttp2, threads]
client_exports = files('exports.map')
client_link = ['-Wl,--version-script=' + meson.current_source_dir() / 'exports.map']
libpleiad = shared_library('pleiad', link_whole: client_whole + [lib_tee_table], version: '1.0.0',
  soversion: '1', dependencies: client_system, link_args: client_link, link_depends: client_exports,
  install: true)
libpleiad_sim = shared_library('pleiad-sim', link_whole: client_whole + [lib_tee_table_sim, lib_sim],
  version: '1.0.0', soversion: '1', dependencies: client_system, link_args: client_link,
  link_depends: client_exports, install: get_option('simulator'), build_by_default: get_option('simulator'))
static_library('pleiad', link_whole: client_whole + [lib_tee_table], install: true)
import('pkgconfig').generate(libpleiad, name: 'libpleiad', filebase: 'libpleiad',
  description: 'Keys split over vaults in trusted execution environments',
  requires_private: ['libcrypto >= 3.0', 'libssl', 'libsodium', 'libnghttp2'])
if get_option('simulator')
  import('pkgconfig').generate(libpleiad_sim, name: 'libpleiad-sim', filebase: 'libpleiad-sim',
    description: 'libpleiad for development: it also runs on simulated hardware')
endif
libpleiad_dep = declare_dependency(link_with: libpleiad_sim, include_directories: include_directories('../include'))
