foreach name : ['tokens', 'fields', 'changes', 'issuers', 'roles',
    'programs']
  test('logins_' + name, name == 'programs' ? unsimulated : simulated, args: files(name + '.py'), env: reference_env,
    depends: reference_programs, suite: ['e2e'], protocol: 'tap', timeout: 900)
endforeach
test('logins_fields_vault', find_program('fields.py'), args: '--vault', env: reference_env, depends: reference_programs,
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 900)
test('logins_against_vault', find_program('against_vault.py'), args: full_size ? ['1', '2', '3', '4', '5'] : [],
  env: reference_env, depends: reference_programs,
  suite: ['e2e', 'plain', 'manual'], protocol: 'tap', timeout: 900)
