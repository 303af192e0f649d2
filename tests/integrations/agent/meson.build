# The agent with the real programs that use it; see tests/harness/agents.py.
agent_later = executable('pleiad-agent-later', 'later.c', objects: pleiad_agent.extract_all_objects(recursive: false),
  link_with: core_libs, dependencies: agent_dep, link_args: '-Wl,--wrap=time')
foreach name, more : {'agent': ['agent.py'], 'agent_vault_clients': ['vault_clients.py'],
                      'agent_growth': ['growth.py', full_size ? '10000' : '3000'],
                      'agent_spreading': ['spreading.py']}
  test(name, name in ['agent', 'agent_vault_clients'] ? unsimulated : simulated,
    args: [files(more[0]), more.get(1, [])],
    env: {'PLEIAD': pleiad.full_path(), 'LATER': agent_later.full_path(), 'PYTHONDONTWRITEBYTECODE': '1'},
    depends: [pleiad, pleiad_agent, agent_later, simd, vaultd_sim, registryd], suite: ['e2e'],
    protocol: 'tap', timeout: 600)
endforeach
foreach name, words : {
  'agent_maintenance': ['--witnesses'],
  'agent_maintenance_long': ['--long'],
  'agent_maintenance_witnessed_long': ['--long', '--witnesses'],
}
  test(name, simulated, args: [files('maintenance.py'), words],
    env: {'PLEIAD': pleiad.full_path(), 'PYTHONDONTWRITEBYTECODE': '1'},
    depends: [pleiad, pleiad_agent, simd, vaultd_sim, registryd],
    suite: ['e2e'], protocol: 'tap',
    timeout: 240)
endforeach
test('agent_threshold', find_program('threshold.py'),
  env: {'PLEIAD': pleiad.full_path(), 'LYING': vaultd_lying.full_path(), 'PYTHONDONTWRITEBYTECODE': '1'}
    + (get_option('b_sanitize') == 'none' ? {'MODULE': pkcs11_module.full_path()} : {}),
  depends: [pleiad, pleiad_agent, simd, vaultd_sim, vaultd_lying, registryd, pkcs11_module], suite: 'e2e',
  protocol: 'tap', timeout: 240)
test('agent_fleet', simulated, args: files('fleet.py'), env: reference_env, suite: ['e2e', 'plain'],
  depends: reference_programs, protocol: 'tap', timeout: 600)
test('agent_idle', simulated, args: files('idle.py'), env: reference_env, suite: ['e2e', 'plain'],
  depends: reference_programs, protocol: 'tap', timeout: 600)
test('agent_updating', simulated, args: files('updating.py'), env: reference_env, suite: ['e2e', 'plain'],
  depends: reference_programs, protocol: 'tap', timeout: 600)
test('agent_overload', find_program('overload.py'), env: reference_env, suite: ['e2e', 'plain'],
  depends: reference_programs, protocol: 'tap', timeout: 600)
test('agent_little_memory', find_program('little_memory.py'), env: reference_env + {'VAULTD': vaultd_sim.full_path()},
  suite: ['e2e', 'plain'], depends: reference_programs, protocol: 'tap', timeout: 600)
test('agent_wordless', simulated, args: files('wordless.py'), suite: ['e2e', 'plain'], protocol: 'tap',
  timeout: 600, env: reference_env + {'WORDLESS': vaultd_wordless.full_path()},
  depends: reference_programs + [vaultd_wordless])
test('agent_transit_comparison', find_program('transit_comparison.py'), args: ['1', full_size ? '1000' : '40'],
  env: reference_env, suite: ['e2e', 'plain', 'manual'], depends: reference_programs, protocol: 'tap',
  timeout: full_size ? 3600 : 900)
foreach name, args : {'agent_transit_public': [], 'agent_transit_public_ml_dsa': ['--post-quantum']}
  test(name, find_program('transit_public.py'), args: args, env: reference_env, suite: ['e2e', 'plain'],
    depends: reference_programs, protocol: 'tap', timeout: 600)
endforeach
test('agent_own_trouble', find_program('own_trouble.py'), env: reference_env, suite: ['e2e', 'plain'],
  depends: reference_programs, protocol: 'tap', timeout: 600)
test('agent_errors', executable('test_agent_errors', 'test_errors.c', c_args: test_args, include_directories: test_inc,
  link_with: [lib_test] + core_libs, dependencies: agent_dep), protocol: 'tap')
links = []
foreach name : agent_doubles + ['clock_gettime', 'pl_anchor_roster', 'pl_hold_describe', 'pl_hold_set_suspension',
    'pl_http_get', 'pl_roster_by_key', 'pl_roster_in_group', 'pl_roster_logins', 'pl_team_close', 'pl_team_open',
    'pl_team_read_holds', 'time']
  links += '-Wl,--wrap=' + name
endforeach
test('agent_decisions', executable('test_agent_decisions', 'decisions/boxes.c', 'decisions/entries.c',
  'decisions/logins.c', 'decisions/rights.c', 'decisions/rows.c', 'decisions/secrets.c',
  'decisions/tokens.c', 'decisions/transit.c', 'decisions/protocols.c', '../../fuzz/agent_doubles.c',
  c_args: test_args, include_directories: test_inc,
  link_with: [lib_test] + core_libs, link_args: links, dependencies: agent_dep), protocol: 'tap')
foreach name : ['client_rights', 'delays']
  test('agent_' + name, simulated, args: files(name + '.py'), env: reference_env + {'LATER': agent_later.full_path()},
    suite: ['e2e', 'plain'], depends: reference_programs + [agent_later], protocol: 'tap', timeout: 600)
endforeach
# These files include sources that the doubles of agent_decisions replace.
test('agent_upkeep', executable('test_agent_upkeep', 'upkeep/listing.c', 'upkeep/migration.c', 'upkeep/reloads.c',
  'upkeep/rotation.c', 'upkeep/waiting.c', 'upkeep/early_uses.c', 'upkeep/freshness.c', 'upkeep/pruning.c',
  c_args: test_args + ['-Wno-unused', '-Wno-unused-parameter'], include_directories: test_inc,
  link_with: [lib_test] + core_libs, dependencies: agent_dep), protocol: 'tap')
