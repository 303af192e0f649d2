# The maintainer's rights, and its service.
foreach name, suites : {'rights': [], 'service': [], 'forged_records': [],
                      'off_site': ['plain', 'manual'], 'dead_hosts': ['plain']}
  test('maintain_' + name, name in ['rights', 'forged_records'] ? simulated : unsimulated, args: files(name + '.py'),
    suite: ['e2e'] + suites, protocol: 'tap', timeout: 900,
    env: reference_env + {'VAULTD': vaultd.full_path()}, depends: reference_programs + [vaultd])
endforeach
test('maintain_cost', simulated, args: files('cost.py'), suite: ['e2e'], protocol: 'tap', timeout: 900,
  env: reference_env, depends: reference_programs)
foreach part : ['reading', 'backlog', 'retention', 'gaps', 'replacing', 'joining']
  test('maintain_archive_' + part, simulated, args: [files('archive.py'), part], suite: ['e2e'],
    protocol: 'tap', timeout: 900, env: reference_env,
    depends: reference_programs)
endforeach
# The tests of ../backup/rows.h. Their doubles ignore most arguments.
rows_program = {'c_args': test_args + ['-Wno-unused', '-Wno-unused-parameter'], 'include_directories': test_inc,
  'dependencies': client_sim_dep, 'link_with': [lib_test] + core_libs}
test('maintain_rules', executable('test_maintain_rules', 'test_archive.c', 'test_departures.c', 'test_leaving.c',
  'test_logs.c', 'test_requests.c', 'test_schedule.c', 'test_team.c', kwargs: rows_program), protocol: 'tap',
  timeout: 120)
test('maintain_passes', simulated, args: files('passes.py'), suite: ['e2e'], protocol: 'tap', timeout: 900,
  env: reference_env, depends: reference_programs)
