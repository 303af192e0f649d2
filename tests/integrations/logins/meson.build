foreach name, tier : {'tokens': ['long'], 'fields': [], 'changes': ['long'], 'programs': ['long']}
  test('logins_' + name, name == 'programs' ? unsimulated : simulated, args: files(name + '.py'), env: reference_env,
    depends: reference_programs, suite: ['e2e'] + tier, protocol: 'tap', timeout: 900)
endforeach
test('logins_fields_vault', find_program('fields.py'), args: '--vault', env: reference_env, depends: reference_programs,
  suite: ['e2e', 'plain', 'long'], protocol: 'tap', timeout: 900)
