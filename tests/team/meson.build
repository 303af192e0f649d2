# A team's rosters and keys, with the real programs.
foreach name, suites : {'access': ['plain'], 'agent': ['long'], 'rosters': [], 'keys': ['plain'], 'leaver': ['plain']}
  test('team_' + name, find_program(name + '.py'), env: custody_env, suite: ['e2e'] + suites,
    depends: typed_programs + [pleiad_agent], protocol: 'tap', timeout: 600)
endforeach
