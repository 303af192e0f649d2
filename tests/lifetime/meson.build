# The reference deployment under the simulator, with faults. README.md describes it.
# The release tier has the whole sweeps and a longer campaign; see ci/suites.tsv.
lifetime_programs = reference_programs + [enrold, request_records] + simulator_parts
alias_target('lifetime', lifetime_programs)
lifetime_runs = {
  'lifetime': [['--seeds', '1-2'], []],
  'lifetime_restrictions': [['--restrictions', '--seeds', '1-16', '--resume'], ['long']],
  'lifetime_requests': [['--requests', '--seeds', '1-12', '--resume'], ['long']],
  'lifetime_builds': [['--builds', '--seeds', '1-10', '--resume'], ['long']],
  'lifetime_disasters': [['--disasters', '--seeds', '1-8', '--resume'], ['long']],
  'lifetime_tours': [['--tour', 'all', '--resume'], ['release']],
  'lifetime_scenarios': [[meson.current_source_dir() / 'scenarios', '--resume'], ['long']],
  'lifetime_sweeps': [['--sweep', 'all', '--stride', '17', '--resume'], ['long']],
}
# One test with all of these seeds would end long after the rest of its tier.
foreach seeds : ['101-110', '111-120', '121-130', '131-140']
  lifetime_runs += {'lifetime_seeds_' + seeds: [['--seeds', seeds, '--resume'], ['long']]}
endforeach
foreach name, run : lifetime_runs
  test(name, find_program('lifetime.py'), args: ['--build', meson.project_build_root(), '--jobs', '1'] + run[0],
    depends: lifetime_programs, suite: ['e2e', 'plain'] + run[1], protocol: 'tap', timeout: 1800, priority: 1)
endforeach
test('lifetime_model', find_program('test_model.py'), env: {'PYTHONDONTWRITEBYTECODE': '1'}, suite: 'plain', protocol: 'tap')
