test('vault_list', simulated, args: files('vault_list.py'), depends: typed_programs, suite: ['e2e', 'plain'],
  env: e2e_env + {'VAULTD_SIM': vaultd_sim.full_path(), 'PYTHONDONTWRITEBYTECODE': '1'}, protocol: 'tap', timeout: 180)
members_env = e2e_env + {'SIMD': simd.full_path(), 'PYTHONDONTWRITEBYTECODE': '1'}
test('constellation', simulated, args: files('membership.py'), depends: typed_programs, suite: ['e2e', 'plain'],
  env: members_env, protocol: 'tap', timeout: 300)
test('constellation_ratings', simulated, args: [files('membership.py'), '--ratings'], depends: typed_programs,
  suite: ['e2e', 'plain'], env: members_env, protocol: 'tap', timeout: 300)
test('constellation_minimum', simulated, args: [files('membership.py'), '--minimum'], depends: typed_programs,
  suite: ['e2e', 'plain'], env: members_env, protocol: 'tap', timeout: 300)
test('constellation_team_minimum', simulated, args: [files('membership.py'), '--minimum', '--team'],
  depends: typed_programs, suite: ['e2e', 'plain'], env: members_env, protocol: 'tap', timeout: 300)
test('constellation_long', simulated, args: [files('membership.py'), '--long'], depends: typed_programs,
  suite: ['e2e', 'plain'], env: members_env, protocol: 'tap', timeout: 600)
test('constellation_team', simulated, args: files('team.py'), depends: typed_programs, suite: ['e2e', 'plain'],
  env: members_env, protocol: 'tap', timeout: 600)
test('constellation_patched', simulated, args: files('patched.py'), depends: typed_programs,
  suite: ['e2e', 'plain'], env: members_env, protocol: 'tap', timeout: 600)
test('constellation_adopt', simulated, args: files('adopt.py'), depends: typed_programs,
  suite: ['e2e', 'plain'], env: members_env, protocol: 'tap', timeout: 600)
test('constellation_heir', simulated, args: files('heir.py'), depends: typed_programs,
  suite: ['e2e', 'plain'], env: members_env, protocol: 'tap', timeout: 600)
test('constellation_terms', simulated, args: files('terms.py'), depends: typed_programs,
  suite: ['e2e', 'plain'], env: members_env, protocol: 'tap', timeout: 600)
foreach name : ['debug', 'derived', 'restarted']
  test('constellation_' + name, simulated, args: files(name + '.py'), depends: reference_programs,
    suite: ['e2e', 'plain'], env: reference_env, protocol: 'tap', timeout: 300)
endforeach
test('constellation_threshold', simulated, args: files('threshold.py'), depends: typed_programs,
  suite: ['e2e', 'plain'], env: members_env, protocol: 'tap', timeout: 600)
foreach name : ['dev', 'dev_unwitnessed', 'running', 'restarted', 'pending', 'rolled_back', 'pinned', 'killed',
                'unsaved', 'spares']
  test('lost_quorum_' + name, simulated, args: [files('lost.py'), name], depends: typed_programs,
    suite: ['e2e', 'plain'],
    env: members_env, protocol: 'tap', timeout: 600)
endforeach
foreach name : ['guards', 'late', 'owner', 'owner_witnessed']
  test('removal_' + name, simulated, args: [files('removal.py'), name], depends: reference_programs,
    env: reference_env,
    suite: ['e2e', 'plain'], protocol: 'tap',
    timeout: 300)
endforeach
subdir('guards')
