# Applications' lists of builds.
foreach name : ['upgrade', 'retirement', 'room', 'guards',
    'proposals', 'lost_annex']
  test('build_lists_' + name, simulated, args: [files('lists.py'), name], env: reference_env,
    depends: reference_programs, suite: ['e2e', 'plain'], protocol: 'tap', timeout: 900)
endforeach
