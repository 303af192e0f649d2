# Owners of split secrets who do not trust the team that runs the vaults.
foreach name : ['story', 'admission', 'refusals', 'statuses', 'planted', 'rollback']
  test('customers_' + name, simulated, args: [files('customers.py'), name], env: reference_env,
    depends: reference_programs, suite: ['e2e', 'plain'], protocol: 'tap', timeout: 900)
endforeach
test('customers_rebuilt', simulated, args: files('rebuilt.py'), env: reference_env,
  depends: reference_programs, suite: ['e2e', 'plain'], protocol: 'tap', timeout: 900)
test('customers_disks', find_program('disks.py'), env: disks_env + reference_env,
  depends: disks_depends + reference_programs, suite: ['e2e', 'plain'], protocol: 'tap', timeout: 300)
foreach name : ['story', 'late', 'guards', 'majority', 'moved', 'forged', 'last_known', 'guarded']
  test('customers_builds_' + name, simulated, args: [files('builds.py'), name], env: reference_env,
    depends: reference_programs, suite: ['e2e', 'plain'], protocol: 'tap', timeout: 900)
endforeach
