# Existing containers, with the real cryptsetup. Sanitized libraries cannot be loaded into it.
plugin_path = shared_library('plugin_path', 'plugin_path.c')
replace_descriptor = executable('replace_descriptor', 'replace.c', include_directories: root_inc,
  dependencies: client_sim_dep)
disks_env = e2e_env + {'PLUGIN': luks_plugin.full_path(), 'PLUGIN_PATH_LIB': plugin_path.full_path(),
  'LIBPLEIAD_SIM': libpleiad_sim.full_path(), 'REPLACE_DESCRIPTOR': replace_descriptor.full_path()}
disks_depends = [pleiad, simd, vaultd_sim, registryd, luks_plugin, plugin_path, libpleiad_sim, replace_descriptor]
test('luks_bind', find_program('bind.py'), env: disks_env, depends: disks_depends, suite: ['e2e', 'plain'],
  protocol: 'tap', timeout: 180)
test('luks_bind_kills', simulated, args: [files('bind.py'), 'kills'], env: disks_env, depends: disks_depends,
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 900)
