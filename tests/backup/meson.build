# Backups of a team's vaults, restored by custodians with real gpg keys; see disaster.py.
foreach name, suites : {'restore': [], 'survivor': ['long'], 'guards': ['long'], 'interrupted': ['long'],
    'unrecorded': ['long'], 'twice': ['long'], 'threshold': ['long']}
  test('backup_' + name, find_program(name + '.py'), env: custody_env + reference_env,
    suite: ['e2e', 'plain'] + suites, depends: custodian_programs, protocol: 'tap', timeout: 900)
endforeach
test('backup_contested', find_program('contested.py'),
  env: custody_env + reference_env + {'OVERWRITE_RECORD': overwrite_record.full_path()},
  suite: ['e2e', 'plain', 'long'], depends: custodian_programs + [overwrite_record], protocol: 'tap', timeout: 900)
