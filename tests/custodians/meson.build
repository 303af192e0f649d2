# A team's custodians, with real gpg keys; see people.py.
custodian_programs = typed_programs + [pleiad_secret, kill_at, kill_at_message]
test('custodians_appoint', find_program('appoint.py'), env: custody_env, suite: ['e2e', 'plain'],
  depends: custodian_programs, protocol: 'tap', timeout: 240)
foreach name, suites : {'recover': [], 'guards': ['long'], 'changes': ['long'], 'interrupted': ['long']}
  test('custodians_' + name, find_program(name + '.py'), env: custody_env, suite: ['e2e', 'plain'] + suites,
    depends: custodian_programs, protocol: 'tap', timeout: 600)
endforeach
