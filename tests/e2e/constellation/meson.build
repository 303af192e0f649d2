test('vault_list', find_program('vault_list.py'), depends: typed_programs, suite: ['e2e', 'plain'],
  env: e2e_env + {'VAULTD_SIM': vaultd_sim.full_path(), 'PYTHONDONTWRITEBYTECODE': '1'},
  protocol: 'tap', timeout: 180)
members_env = e2e_env + {'VAULTD_SIM': vaultd_sim.full_path(), 'SIMD': simd.full_path(), 'PYTHONDONTWRITEBYTECODE': '1'}
test('constellation', find_program('members.py'), depends: typed_programs, suite: ['e2e', 'plain'],
  env: members_env, protocol: 'tap', timeout: 300)
test('constellation_ratings', find_program('members.py'), args: '--ratings', depends: typed_programs,
  suite: ['e2e', 'plain'], env: members_env, protocol: 'tap', timeout: 300)
test('constellation_minimum', find_program('members.py'), args: '--minimum', depends: typed_programs,
  suite: ['e2e', 'plain', 'long'], env: members_env, protocol: 'tap', timeout: 300)
test('constellation_team_minimum', find_program('members.py'), args: ['--minimum', '--team'], depends: typed_programs,
  suite: ['e2e', 'plain'], env: members_env, protocol: 'tap', timeout: 300)
test('constellation_long', find_program('members.py'), args: '--long', depends: typed_programs,
  suite: ['e2e', 'plain', 'long'], env: members_env, protocol: 'tap', timeout: 600)
test('constellation_team', find_program('team.py'), depends: typed_programs,
  suite: ['e2e', 'plain', 'long'], env: members_env, protocol: 'tap', timeout: 600)
test('constellation_patched', find_program('patched.py'), depends: typed_programs,
  suite: ['e2e', 'plain', 'long'], env: members_env, protocol: 'tap', timeout: 600)
test('constellation_adopt', find_program('adopt.py'), depends: typed_programs,
  suite: ['e2e', 'plain', 'long'], env: members_env, protocol: 'tap', timeout: 600)
test('constellation_threshold', find_program('threshold.py'), depends: typed_programs,
  suite: ['e2e', 'plain', 'long'], env: members_env, protocol: 'tap', timeout: 600)
foreach name : ['dev', 'dev_unwitnessed', 'running', 'restarted', 'pending', 'rolled_back', 'pinned', 'killed',
                'unsaved']
  test('lost_quorum_' + name, name == 'dev' ? simulated : unsimulated, args: [files('lost.py'), name],
    depends: typed_programs,
    suite: ['e2e', 'plain'] + (name == 'dev' ? [] : ['long']), env: members_env, protocol: 'tap', timeout: 600)
endforeach
foreach name : ['guards', 'late', 'owner', 'owner_witnessed']
  test('removal_' + name, name == 'owner' ? simulated : unsimulated, args: [files('removal.py'), name],
    depends: reference_programs, env: reference_env,
    suite: ['e2e', 'plain'] + (name == 'owner' ? [] : ['long']), protocol: 'tap', timeout: 300)
endforeach
