# Applications' lists of builds.
foreach name, suites : {'upgrade': [], 'retirement': ['long'], 'room': ['long'], 'guards': ['long'],
    'proposals': ['long'], 'lost_annex': ['long']}
  test('build_lists_' + name, simulated, args: [files('lists.py'), name], env: reference_env,
    depends: reference_programs, suite: ['e2e', 'plain'] + suites, protocol: 'tap', timeout: 900)
endforeach
