# The console without a browser; long.sh runs it in Chromium.
test('console', simulated, args: files('guards.py'), env: e2e_env, depends: typed_programs + [pleiad_console],
  suite: 'e2e', protocol: 'tap', timeout: 180)
test('console_owners', simulated, args: files('owners.py'), env: e2e_env, depends: typed_programs + [pleiad_console],
  suite: ['e2e', 'sweep'], protocol: 'tap', timeout: 180)
foreach name : ['grants', 'outages', 'roster', 'routes', 'team']
  test('console_' + name, simulated, args: files(name + '.py'), env: e2e_env,
    depends: typed_programs + [pleiad_console], suite: ['e2e'], protocol: 'tap', timeout: 900)
endforeach
test('console_overview', simulated, args: files('overview.py'), env: reference_env,
  depends: reference_programs + [pleiad_console], suite: ['e2e', 'plain'], protocol: 'tap', timeout: 300)
test('connections', find_program('connections.py'), env: reference_env, depends: reference_programs + [pleiad_console],
  suite: ['e2e'], protocol: 'tap', timeout: 300)
test('console_guide', simulated, args: files('guide.py'), env: reference_env,
  depends: reference_programs + [pleiad_console], suite: ['e2e', 'plain'], protocol: 'tap', timeout: 300)
foreach name : ['shared', 'actions', 'votes', 'refusals', 'tpms']
  test('console_records_' + name, simulated, args: [files('records.py'), name],
    env: reference_env + {'REQUEST_RECORDS': request_records.full_path()},
    depends: reference_programs + [pleiad_console, request_records], suite: ['e2e', 'plain'], protocol: 'tap',
    timeout: 600)
endforeach
foreach name : ['promotion', 'retirement', 'own_key', 'creator', 'literal']
  test('console_builds_' + name, simulated, args: [files('application_builds.py'), name], env: reference_env,
    depends: reference_programs + [pleiad_console], suite: ['e2e', 'plain'], protocol: 'tap', timeout: 600)
endforeach
links = []
foreach name : ['pl_admin_key', 'pl_admin_report', 'pl_admin_status', 'pl_admin_vault_at', 'pl_approval_about',
    'pl_later_hold_next', 'pl_later_holds', 'policy_plan']
  links += '-Wl,--wrap=' + name
endforeach
test('console_decisions', executable('test_console_decisions', 'test_decisions.c', c_args: test_args,
  include_directories: test_inc, link_with: [lib_test] + core_libs, link_args: links, dependencies: console_dep),
  protocol: 'tap')
