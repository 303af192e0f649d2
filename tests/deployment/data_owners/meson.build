# Keys that the users of an application own.
foreach name : ['sealed', 'guards', 'leftovers', 'deletion_quota', 'trust', 'unlockable', 'words', 'own_log']
  test('data_owners_' + name, name in ['leftovers', 'deletion_quota'] ? unsimulated : simulated,
    args: [files('owners.py'), name], env: reference_env, depends: reference_programs,
    suite: ['e2e', 'plain'],
    protocol: 'tap', timeout: 600)
endforeach
foreach name : ['acceptance', 'hosts', 'restore', 'destroyed', 'restored_rival', 'frozen_team_key', 'sealed', 'sealed_successors',
    'limited_backups', 'overlapping_creation', 'remembered', 'outdated_record', 'signers', 'listed']
  test('data_owners_upkeep_' + name, name == 'destroyed' ? unsimulated : simulated, args: [files('upkeep.py'), name],
    env: reference_env, depends: reference_programs, suite: ['e2e', 'plain'],
    protocol: 'tap', timeout: 600)
endforeach
test('data_owners_upkeep_signers_sealed', simulated, args: [files('upkeep.py'), 'signers', 'sealed'], env: reference_env,
  depends: reference_programs, suite: ['e2e', 'plain'], protocol: 'tap', timeout: 600)
