# The custody loop: its plan on a model, and the programs on real vaults.
test('custody_plan', executable('test_histories', 'test_histories.c', 'commands.c', 'status.c', 'vaults.c',
  c_args: test_args, include_directories: test_inc, dependencies: client_sim_dep,
  link_with: [lib_test] + core_libs), suite: ['unit', 'plain'], protocol: 'tap', timeout: 180)
custody_env = {'PLEIAD': pleiad.full_path(), 'PYTHONDONTWRITEBYTECODE': '1'}
foreach name, run : {
  'repair': ['repair.py', [], []],
  'repair_long': ['repair.py', ['--long'], ['plain']],
  'custody_guards': ['guards.py', [], ['plain']],
  'custody_owners': ['owners.py', [], ['plain']],
  'custody_histories': ['histories.py', [full_size ? '200' : '20'], ['plain']],
}
  test(name, name == 'repair_long' ? unsimulated : simulated, args: [files(run[0]), run[1]], env: custody_env,
    suite: ['e2e'] + run[2],
    depends: typed_programs + [pleiad_agent], protocol: 'tap', timeout: 900)
endforeach
pleiad_interrupted = executable('pleiad-interrupted', 'interrupted.c', c_args: test_args, include_directories: test_inc,
  objects: pleiad.extract_all_objects(recursive: false), link_with: core_libs + [lib_platform], dependencies: tool_deps,
  link_args: '-Wl,--wrap=pl_round_run')
foreach name : ['frozen', 'missed', 'ceremonies', 'users', 'creations', 'passing_over', 'placement', 'declarations',
                'dropping', 'frozen_midway', 'frozen_replica', 'missed_policy', 'silent_members',
                'slow_disks']
  test('converge_' + name, name in ['ceremonies', 'passing_over', 'placement'] ? unsimulated : simulated,
    args: [files('converge.py'), name],
    env: reference_env + {'INTERRUPTED': pleiad_interrupted.full_path()},
    depends: reference_programs + [pleiad_interrupted], suite: ['e2e', 'plain'], protocol: 'tap',
    timeout: 600)
endforeach
test('converge_patience', simulated, args: files('patience.py'),
  env: reference_env,
  depends: reference_programs, suite: ['e2e', 'plain'], protocol: 'tap', timeout: 600)
test('custody_warnings', executable('test_custody_warnings', 'test_warnings.c',
  link_args: ',--wrap='.join('-Wl', 'pl_anchor_member', 'pl_custody_close', 'pl_custody_hold', 'pl_custody_open',
    'pl_custody_record', 'pl_custody_settle', 'pl_custody_survey', 'pl_engine_is_current', 'pl_hold_issue',
    'pl_hsm_may_hold', 'pl_keys_delete', 'pl_keys_freeze', 'pl_keys_restore', 'pl_tracking_end',
    'pl_tracking_is_absent'),
  kwargs: rows_args), suite: 'unit', protocol: 'tap', timeout: 120)
test('custody_rules', executable('test_custody_rules',
  'test_absence_rules.c', 'test_ceremony_rules.c', 'test_change_rules.c', 'test_member_rules.c', 'test_plan_rules.c',
  'test_choice_rules.c', 'test_generation_rules.c', 'test_rotation_rules.c', 'test_transfer_rules.c',
  'test_fresh_rules.c', 'test_voucher_rules.c',
  link_args: ',--wrap='.join('-Wl', 'pl_custody_close', 'pl_custody_hold', 'pl_custody_open', 'pl_custody_perform',
    'pl_custody_record', 'pl_custody_settle', 'pl_custody_survey', 'pl_custody_want_policy', 'pl_hold_issue',
    'pl_policy_data_owner', 'pl_policy_text'),
  kwargs: rows_args), suite: 'unit', protocol: 'tap', timeout: 120)
test('custody_killed_reshare', simulated, args: files('killed_reshare.py'), env: reference_env,
  depends: reference_programs, suite: ['e2e', 'plain'], protocol: 'tap', timeout: 300)
foreach name : ['sole_owner', 'team', 'restore']
  test('custody_fresh_' + name, simulated, args: [files('fresh.py'), name], env: reference_env,
    depends: reference_programs, suite: ['e2e', 'plain'], protocol: 'tap', timeout: 600)
endforeach
