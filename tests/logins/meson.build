foreach name, tier : {'tokens': [], 'changes': ['long'], 'programs': ['long']}
  test('logins_' + name, find_program(name + '.py'), env: reference_env, depends: reference_programs,
    suite: ['e2e'] + tier, protocol: 'tap', timeout: 900)
endforeach
