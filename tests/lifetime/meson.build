# The reference deployment under the simulator, with faults. README.md describes it.
# The release tier also searches with further seeds; see search.sh.
lifetime_programs = reference_programs + [enrold, request_records] + simulator_parts
alias_target('lifetime', lifetime_programs)
# A run whose name ends with its first seed takes turns in continuous integration.
lifetime_runs = {
  'lifetime': ['--seeds', '1-4'],
  'lifetime_long': ['--seeds', '5-12', '--repeat', '0'],
  'lifetime_long_13': ['--seeds', '13-22', '--repeat', '0'],
  'lifetime_long_23': ['--seeds', '23-32', '--repeat', '0'],
  'lifetime_full': ['--full', '--seeds', '2', '--repeat', '0'],
  'lifetime_restrictions': ['--restrictions', '--seeds', '1-4', '--repeat', '0'],
  'lifetime_requests': ['--requests', '--seeds', '2', '--repeat', '0'],
  'lifetime_builds': ['--builds', '--seeds', '1', '--repeat', '0'],
  'lifetime_disasters': ['--disasters', '--seeds', '3', '--repeat', '0'],
  'lifetime_upkeep': ['--upkeep', '--seeds', '1-2', '--repeat', '0'],
  'lifetime_upkeep_3': ['--upkeep', '--seeds', '3-4', '--repeat', '0'],
  'lifetime_customers': ['--customers', '--seeds', '300-301', '--repeat', '0'],
  'lifetime_undo': ['--undo', '--seeds', '1', '--repeat', '0'],
  'lifetime_undo_2': ['--undo', '--seeds', '2-4', '--repeat', '0'],
  'lifetime_undo_pairs': ['--undo', '--seeds', '1-49', '--repeat', '0', '--resume'],
  'lifetime_scenarios': [meson.current_source_dir() / 'scenarios', '--resume'],
  'lifetime_tours': ['--tour', 'all', '--resume'],
}
foreach name, words : lifetime_runs
  test(name, find_program('lifetime.py'), args: ['--build', meson.project_build_root(), '--jobs', '1'] + words,
    depends: lifetime_programs, suite: ['e2e', 'plain'], protocol: 'tap', timeout: 1800, priority: 1)
endforeach
test('lifetime_model', find_program('test_model.py'), env: {'PYTHONDONTWRITEBYTECODE': '1'}, suite: 'plain', protocol: 'tap')
test('expiry_warnings', simulated, args: files('expiry_warnings.py'), env: reference_env, depends: reference_programs,
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 240)
if simulator_parts.length() > 0
  test('unattended_year', find_program('unattended.py'), args: simulated, env: reference_env,
    depends: reference_programs + [pleiad_console], suite: ['e2e', 'plain'], protocol: 'tap', timeout: 1800, priority: 1)
endif
