# A team's rosters and keys, with the real programs.
foreach name, suites : {'access': ['plain'], 'rosters': ['long'], 'keys': ['plain', 'long'], 'leaver': ['plain', 'long'],
    'threshold': ['plain', 'long']}
  test('team_' + name, name == 'access' ? simulated : unsimulated, args: files(name + '.py'),
    env: custody_env, suite: ['e2e'] + suites,
    depends: typed_programs + [pleiad_agent], protocol: 'tap', timeout: 600)
endforeach
test('team_parcels', find_program('parcels.py'), env: custody_env + {'VAULTD': vaultd_clock.full_path(),
  'SIMD': simd.full_path(), 'REGISTRYD': registryd.full_path()},
  suite: ['e2e', 'plain'], depends: typed_programs + [vaultd_clock], protocol: 'tap', timeout: 120)
test('team_events', find_program('events.py'), args: full_size ? '1000' : '100', env: custody_env, suite: ['e2e', 'plain', 'long'],
  depends: typed_programs + [pleiad_agent], protocol: 'tap', timeout: 1800)
foreach name : ['signing', 'commands', 'following', 'reshared', 'moved', 'unfinished', 'whole_logs', 'auditors']
  test('many_keys_' + name, find_program('many_keys.py'), args: name, env: reference_env, depends: reference_programs,
    suite: ['e2e', 'plain', 'long'], protocol: 'tap', timeout: 900)
endforeach
test('team_display', find_program('display.py'), env: custody_env, suite: ['e2e', 'plain'], depends: pleiad,
  protocol: 'tap', timeout: 300)
test('team_display_policies', find_program('display.py'), args: '--policies', env: custody_env, suite: ['e2e', 'long'],
  depends: pleiad, protocol: 'tap', timeout: 600)
foreach name : ['certificates', 'offline_import']
  test('team_' + name, find_program(name + '.py'), env: reference_env, depends: reference_programs,
    suite: ['e2e', 'plain', 'long'], protocol: 'tap', timeout: 300)
endforeach
test('team_founding', simulated, args: files('founding.py'), env: reference_env, suite: ['e2e', 'plain'],
  depends: reference_programs, protocol: 'tap', timeout: 300)
foreach name : ['commands', 'agents', 'two_vaults', 'seven_vaults', 'sole_owner']
  test('defaults_' + name, find_program('defaults.py'), args: name, env: reference_env, depends: reference_programs,
    suite: ['e2e', 'plain', 'long'], protocol: 'tap', timeout: 300)
endforeach
