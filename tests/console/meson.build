# The console without a browser; long.sh runs it in Chromium.
test('console', find_program('guards.py'), env: e2e_env, depends: typed_programs + [pleiad_console],
  suite: 'e2e', protocol: 'tap', timeout: 180)
test('console_owners', find_program('owners.py'), env: e2e_env, depends: typed_programs + [pleiad_console],
  suite: ['e2e', 'sweep'], protocol: 'tap', timeout: 180)
foreach name : ['outages', 'roster', 'team']
  test('console_' + name, find_program(name + '.py'), env: e2e_env, depends: typed_programs + [pleiad_console],
    suite: ['e2e', 'long'], protocol: 'tap', timeout: 900)
endforeach
test('console_overview', find_program('overview.py'), env: reference_env, depends: reference_programs + [pleiad_console],
  suite: ['e2e', 'plain', 'long'], protocol: 'tap', timeout: 300)
test('connections', find_program('connections.py'), env: reference_env, depends: reference_programs + [pleiad_console],
  suite: ['e2e', 'long'], protocol: 'tap', timeout: 300)
test('console_guide', find_program('guide.py'), env: reference_env, depends: reference_programs + [pleiad_console],
  suite: ['e2e', 'plain', 'long'], protocol: 'tap', timeout: 300)
