# A team's custodians, with real gpg keys; see people.py.
custodian_programs = typed_programs + [pleiad_secret]
test('custodians_appoint', find_program('appoint.py'), env: custody_env, suite: ['e2e', 'plain'],
  depends: custodian_programs, protocol: 'tap', timeout: 240)
