test('hand_over', simulated, args: ['bash', files('hand_over.sh')],
  env: e2e_env + {'VAULTD_SIM': vaultd_sim.full_path()}, depends: typed_programs, suite: ['e2e'],
  protocol: 'tap', timeout: 180)
test('reshare', simulated, args: ['bash', files('reshare.sh')], env: e2e_env, depends: typed_programs,
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 180)
upgrade_env = e2e_env + {'VAULTD_SIM': vaultd_sim.full_path(), 'PYTHONDONTWRITEBYTECODE': '1'}
test('custody_disk', simulated, args: files('disk.py'), env: upgrade_env, depends: typed_programs,
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 180)
test('custody_relay', find_program('relay.py'), env: upgrade_env + {'LIBPLEIAD': libpleiad_sim.full_path()},
  depends: typed_programs + [libpleiad_sim], suite: ['e2e', 'plain'], protocol: 'tap', timeout: 300)
test('custody_killed', simulated, args: [files('killed.py'), full_size ? '1' : '6'], env: upgrade_env,
  depends: typed_programs, suite: ['e2e', 'plain'], protocol: 'tap', timeout: 1800)
test('compat_custody', find_program('released_keys.py'), env: compat_env, depends: compat_depends,
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 240)
test('replicas_interrupted', simulated, args: files('replicas_interrupted.py'), env: upgrade_env,
  depends: typed_programs, suite: ['e2e', 'plain'], protocol: 'tap', timeout: 1800)
