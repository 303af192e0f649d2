# Existing containers, with the real cryptsetup. Sanitized libraries cannot be loaded into it.
plugin_path = shared_library('plugin_path', 'plugin_path.c')
disks_env = e2e_env + {'PLUGIN': luks_plugin.full_path(), 'PLUGIN_PATH_LIB': plugin_path.full_path(),
  'LIBPLEIAD_SIM': libpleiad_sim.full_path()}
disks_depends = [pleiad, simd, vaultd_sim, registryd, luks_plugin, plugin_path, libpleiad_sim]
test('luks_bind', find_program('bind.py'), env: disks_env, depends: disks_depends, suite: ['e2e', 'plain'],
  protocol: 'tap', timeout: 180)
test('luks_bind_kills', simulated, args: [files('bind.py'), 'kills'], env: disks_env, depends: disks_depends,
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 900)
