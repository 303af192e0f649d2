# The library's decisions about rosters, holds and requests, as tables of cases.
team_rules_doubles = []
foreach name : ['admin_ask', 'admin_begin', 'admin_close', 'admin_leave', 'admin_open', 'admin_read_policy',
    'admin_status', 'audit_open', 'audit_read', 'audit_seek', 'clock_wall', 'hsm_changes', 'request_contents',
    'round_run', 'round_run_as']
  team_rules_doubles += '-Wl,--wrap=pl_' + name
endforeach
test('team_rules', executable('test_team_rules', 'team_world.c', 'key_logs.c', 'applications.c', 'drafts.c',
  'enrolment.c', 'following.c', 'issuing.c', 'later_holds.c', 'later_numbers.c', 'later_key_changes.c', 'logins.c',
  'manifests.c', 'merges.c', 'newcomers.c', 'upgrades.c', 'pins.c', 'rosters.c', 'signing.c', 'waiting.c',
  c_args: test_args, include_directories: test_inc, dependencies: client_sim_dep, link_with: [lib_test] + core_libs,
  link_args: team_rules_doubles), protocol: 'tap', timeout: 300)
