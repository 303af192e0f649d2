# The guards on adding, removing and updating vaults, as tables of cases. Some of these files include a source of
# `pleiad` to reach its static functions, and so define its other functions a second time.
guards_link_args = ['-Wl,--allow-multiple-definition']
foreach name : ['main', 'member_health', 'parts_ask', 'parts_await', 'parts_explain', 'pl_approval_check_pins',
    'pl_health_key', 'pl_hsm_open', 'pl_inventory_each_unrestorable', 'pl_inventory_has_wrong_pin',
    'pl_inventory_is_unfinished_split', 'pl_inventory_is_users', 'pl_inventory_judge',
    'pl_inventory_stranded', 'pl_inventory_summary', 'pl_inventory_take', 'pl_health_free',
    'pl_inventory_count_owned', 'pl_inventory_remember_owners', 'pl_team_has_customers', 'pl_team_missing',
    'pl_inventory_is_customers', 'pl_inventory_shares_left', 'ssh_read_tpm']
  guards_link_args += '-Wl,--wrap=' + name
endforeach
test('constellation_guards', executable('test_guards', 'planned.c', 'additions.c', 'losses.c', 'narrowing.c', 'tpms.c',
  'updates.c', c_args: test_args, include_directories: test_inc, objects: pleiad.extract_all_objects(recursive: false),
  dependencies: tool_deps, link_with: [lib_test] + core_libs + [lib_platform], link_args: guards_link_args),
  suite: ['e2e', 'plain'], protocol: 'tap')
