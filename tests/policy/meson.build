# The evaluator against one written in Python from the text alone.
policy_driver = executable('policy_driver', 'driver.c', include_directories: test_inc,
  link_with: core_libs, dependencies: crypto_deps)
policy_evaluator = find_program('evaluator.py')
test('policy_evaluator', policy_evaluator, suite: 'policy', protocol: 'tap', timeout: 120,
  args: [policy_driver, '1500'])
test('policy_changes', find_program('changes.py'), suite: 'policy', protocol: 'tap', timeout: 120,
  args: [policy_driver, '25'])
test('policy_words', simulated, args: [files('snapshots.py'), pleiad, meson.project_source_root()], suite: 'policy',
  protocol: 'tap')
test('policy_scenarios', simulated, args: [files('scenarios.py'), pleiad, meson.project_source_root()],
  suite: ['policy', 'manual'], protocol: 'tap')
summary_driver = executable('summary_driver', 'summary_driver.c', include_directories: [test_inc, root_inc],
  dependencies: client_sim_dep)
test('policy_summaries', find_program('summaries.py'), args: summary_driver, suite: ['policy'], protocol: 'tap',
  timeout: 120)
