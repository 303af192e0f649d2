test('hand_over', bash, args: files('hand_over.sh'),
  env: e2e_env + {'VAULTD_SIM': vaultd_sim.full_path()}, depends: typed_programs, suite: ['e2e', 'long'],
  protocol: 'tap', timeout: 180)
test('reshare', bash, args: files('reshare.sh'), env: e2e_env, depends: typed_programs,
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 180)
upgrade_env = e2e_env + {'VAULTD_SIM': vaultd_sim.full_path(), 'PYTHONDONTWRITEBYTECODE': '1'}
test('custody_disk', find_program('disk.py'), env: upgrade_env, depends: typed_programs,
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 180)
test('custody_relay', find_program('relay.py'), env: upgrade_env + {'LIBPLEIAD': libpleiad_sim.full_path()},
  depends: typed_programs + [libpleiad_sim], suite: ['e2e', 'plain', 'long'], protocol: 'tap', timeout: 300)
kill_at_message = shared_library('kill_at_message', 'kill_at_message.c')
test('custody_killed', find_program('killed.py'), args: full_size ? '1' : '6',
  env: upgrade_env + {'KILL_LIBS': kill_at.full_path() + ':' + kill_at_message.full_path()},
  depends: typed_programs + [kill_at, kill_at_message], suite: ['e2e', 'plain', 'long'], protocol: 'tap', timeout: 1800)
test('compat_custody', find_program('released_keys.py'), env: compat_env, depends: compat_depends,
  suite: ['e2e', 'plain', 'long'], protocol: 'tap', timeout: 240)
test('replicas_interrupted', find_program('replicas_interrupted.py'),
  env: upgrade_env + {'KILL_LIBS': kill_at.full_path() + ':' + kill_at_message.full_path()},
  depends: typed_programs + [kill_at, kill_at_message], suite: ['e2e', 'plain', 'long'],
  protocol: 'tap', timeout: 1800)
