# Quorum unlock by people. Neither the vault nor `pleiad` links any of this.
librnp = dependency('librnp', version: '>=0.16.3')
lib_locksmith = static_library('pl_locksmith',
  'binding.c', 'bundle.c', 'collector.c', 'custodian.c',
  'derive.c', 'derived_key.c', 'env.c', 'generate.c', 'holders.c', 'json.c',
  'packets.c', 'pcrs.c', 'pgp_cert.c', 'pgp_message.c', 'primitives.c', 'prune.c', 'reply.c', 'secrets.c',
  'shardfile.c', 'shares.c', 'socket.c', 'util.c', 'wire.c',
  c_pch: pch / 'programs.h', include_directories: root_inc, dependencies: [librnp, jansson] + crypto_deps)
# With the simulator's back end after the hardware ones: the holder, not the daemon, decides which evidence counts.
locksmith_dep = declare_dependency(link_with: [lib_locksmith, lib_attest, lib_crypto, lib_platform, lib_base],
  dependencies: [librnp, jansson, net_dep, tee_sim_dep] + crypto_deps)

locksmithd = executable('pleiad-locksmithd',
  'locksmithd/keys.c', 'locksmithd/main.c', 'locksmithd/server.c', 'locksmithd/session.c',
  include_directories: root_inc, link_with: [lib_daemon, lib_trust], dependencies: locksmith_dep, install: true)
keymakerd = executable('pleiad-keymakerd', 'keymakerd.c', include_directories: root_inc,
  link_with: [lib_daemon, lib_trust], dependencies: [locksmith_dep, dependency('libmicrohttpd')], install: true)
locksmith_oneshot = executable('pleiad-locksmith-oneshot', 'oneshot.c', include_directories: root_inc,
  link_with: [lib_daemon, lib_trust], dependencies: locksmith_dep, install: true)
install_data('pleiad-locksmith-start', install_dir: get_option('bindir'), install_mode: 'rwxr-xr-x')
