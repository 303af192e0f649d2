# Replicas of typed keys, and drills.
test('replicas_commands', simulated, args: ['bash', files('commands.sh')], env: e2e_env, depends: typed_programs,
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 180)
test('drill', simulated, args: ['bash', files('drill.sh')], env: e2e_env, depends: typed_programs,
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 180)
test('margin', bash, args: files('margin.sh'), env: e2e_env, depends: typed_programs,
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 180)
test('all_keys', simulated, args: ['bash', files('all_keys.sh')], env: e2e_env, depends: typed_programs,
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 180)
test_failover = executable('test_failover', 'test_failover.c', c_args: test_args,
  include_directories: test_inc, dependencies: client_sim_dep, link_with: [lib_test] + core_libs)
test('replicas_failover', simulated, args: ['bash', files('failover.sh')],
  env: e2e_env + {'SDK_TEST': test_failover.full_path()}, depends: typed_programs + [test_failover],
  suite: ['e2e', 'threads'], protocol: 'tap', timeout: 180)
test('replicas_last_copy', simulated, args: ['bash', files('last_copy.sh')], env: e2e_env, depends: typed_programs,
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 180)
test('replicas_limit', simulated, args: ['bash', files('limit.sh')], env: e2e_env, depends: typed_programs,
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 180)
