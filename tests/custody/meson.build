# The custody loop: its plan on a model, and the programs on real vaults.
test('custody_plan', executable('test_histories', 'test_histories.c', 'commands.c', 'vaults.c',
  '../../client/custody/plan.c', c_args: test_args, include_directories: test_inc,
  link_with: [lib_test] + core_libs), suite: 'unit', protocol: 'tap', timeout: 180)
