# A team's custodians, with real gpg keys; see tests/harness/custodians.py.
custodian_programs = typed_programs + [pleiad_secret]
foreach name, suites : {'recover': [], 'appoint': [], 'guards': [], 'changes': [], 'keyrings': [],
                        'interrupted': ['plain']}
  test('custodians_' + name, simulated, args: files(name + '.py'), env: custody_env,
    suite: ['e2e'] + suites, depends: custodian_programs, protocol: 'tap',
    timeout: 600)
endforeach
test('custodians_signatures', simulated, args: files('signatures.py'), env: custody_env, suite: ['e2e'],
  depends: custodian_programs + [pleiad_console], protocol: 'tap', timeout: 600)
test('custodians_rules', executable('test_custodians_rules', 'test_keys.c', 'test_recovery.c', 'test_status.c',
  kwargs: rows_program), protocol: 'tap', timeout: 120)
