# A team's rosters and keys, with the real programs.
foreach name, suites : {'access': ['plain'], 'rosters': [], 'keys': ['plain'], 'leaver': ['plain'],
    'threshold': ['plain']}
  test('team_' + name, name == 'threshold' ? unsimulated : simulated, args: files(name + '.py'), env: custody_env,
    suite: ['e2e'] + suites, depends: typed_programs + [pleiad_agent],
    protocol: 'tap', timeout: 600)
endforeach
test('team_parcels', simulated, args: files('parcels.py'),
  env: custody_env + {'VAULTD': vaultd_clock.full_path(),
  'SIMD': simd.full_path(), 'REGISTRYD': registryd.full_path()}, suite: ['e2e', 'plain'],
  depends: typed_programs + [vaultd_clock], protocol: 'tap', timeout: 120)
test('team_events', simulated, args: [files('events.py'), full_size ? '1000' : '100'], env: custody_env,
  suite: ['e2e', 'plain'], depends: typed_programs + [pleiad_agent], protocol: 'tap', timeout: 1800)
foreach name : ['signing', 'commands', 'following', 'reshared', 'moved', 'unfinished', 'whole_logs', 'auditors',
    'approved', 'destroyed_twice']
  test('many_keys_' + name, name in ['commands', 'auditors', 'approved'] ? unsimulated : simulated,
    args: [files('many_keys.py'), name], env: reference_env, depends: reference_programs,
    suite: ['e2e', 'plain'], protocol: 'tap', timeout: 900)
endforeach
test('team_terminal', simulated, args: files('terminal.py'), env: reference_env, depends: reference_programs,
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 600)
foreach name : ['warnings', 'rotation', 'names', 'selection']
  test('one_path_' + name, simulated, args: [files('one_path.py'), name], env: reference_env,
    depends: reference_programs, suite: ['e2e', 'plain'], protocol: 'tap', timeout: 600)
endforeach
foreach name : ['frozen_keys', 'policies', 'strict_rules', 'transit_deletions', 'replaced_copies']
  test('reserved_' + name, simulated, args: [files('reserved.py'), name], env: reference_env,
    depends: reference_programs, suite: ['e2e', 'plain'], protocol: 'tap', timeout: 600)
endforeach
test('team_display', find_program('display.py'), env: custody_env, suite: ['e2e', 'plain'], depends: pleiad,
  protocol: 'tap', timeout: 300)
test('team_display_policies', find_program('display.py'), args: '--policies', env: custody_env, suite: ['e2e'],
  depends: pleiad, protocol: 'tap', timeout: 600)
foreach name : ['certificates', 'offline_import', 'what_if']
  test('team_' + name, simulated, args: files(name + '.py'), env: reference_env, depends: reference_programs,
    suite: ['e2e', 'plain'], protocol: 'tap', timeout: 300)
endforeach
test('team_founding', simulated, args: files('founding.py'), env: reference_env, suite: ['e2e', 'plain'],
  depends: reference_programs, protocol: 'tap', timeout: 300)
foreach name : ['commands', 'agents', 'two_vaults', 'seven_vaults', 'sole_owner', 'team_of_one', 'grants']
  test('defaults_' + name, simulated, args: [files('defaults.py'), name], env: reference_env,
    depends: reference_programs, suite: ['e2e', 'plain'], protocol: 'tap', timeout: 300)
endforeach
foreach name : ['certificates', 'formats', 'options', 'reasons']
  test('creation_' + name, simulated, args: [files('creation.py'), name], env: reference_env,
    depends: reference_programs, suite: ['e2e', 'plain'], protocol: 'tap', timeout: 300)
endforeach
foreach name : ['suspension', 'missed', 'guards', 'old_approval', 'other_owner',
    'lagging_leaver', 'two_steps', 'costly_lists', 'unrecorded',
    'restore', 'dry_run', 'readmission', 'full_disk', 'lost_hold']
  test('holds_' + name, simulated, args: [files('holds.py'), name], env: reference_env, depends: reference_programs,
    suite: ['e2e', 'plain'], protocol: 'tap', timeout: 300)
endforeach
foreach name : ['stalled_reshares', 'old_descriptors', 'unlinkable_outage', 'old_approvals', 'forgetful_restore',
    'remembered_restore', 'unrecorded_restore', 'listed_restore']
  test('numbered_' + name, simulated, args: [files('numbered_holds.py'), name], env: reference_env,
    depends: reference_programs, suite: ['e2e', 'plain'], protocol: 'tap', timeout: 600)
endforeach
foreach name : ['cut_off', 'quotas', 'replaced_replica', 'approvals', 'repetitions', 'sole_owner']
  test('restrictions_' + name, simulated, args: [files('restrictions.py'), name], env: reference_env,
    depends: reference_programs, suite: ['e2e', 'plain'], protocol: 'tap', timeout: 600)
endforeach
test('early_configuration', simulated, args: files('early_configuration.py'), env: reference_env,
  depends: reference_programs, suite: ['e2e', 'plain'], protocol: 'tap', timeout: 300)
test('holds_liar', simulated, args: files('holds_liar.py'), env: reference_env + {'LYING_VAULT': vaultd_lying.full_path()},
  depends: reference_programs + [vaultd_lying], suite: ['e2e', 'plain'], protocol: 'tap', timeout: 300)
foreach name : ['founding', 'replies', 'later', 'interrupted']
  test('one_round_' + name, simulated, args: [files('one_round.py'), name],
    env: reference_env + {'OVERWRITE_RECORD': overwrite_record.full_path()}, depends: reference_programs + [overwrite_record],
    suite: ['e2e', 'plain'], protocol: 'tap', timeout: 600)
endforeach
foreach name : ['many_keys', 'one_key', 'rosters']
  test('summary_' + name, simulated, args: [files('summary.py'), name], env: reference_env,
    depends: reference_programs, suite: ['e2e', 'plain'], protocol: 'tap', timeout: 300)
endforeach
test('intentions', simulated, args: files('intentions.py'), env: reference_env, depends: reference_programs,
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 600)
foreach name : ['sealed', 'unlockable']
  test('unextractable_' + name, simulated, args: [files('unextractable.py'), name], env: reference_env,
    depends: reference_programs, suite: ['e2e', 'plain'], protocol: 'tap', timeout: 600)
endforeach
test('team_examples', simulated, args: files('examples.py'), env: reference_env, depends: reference_programs,
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 600)
many_policies = executable('many_policies', 'many_policies.c', c_args: test_args, include_directories: test_inc,
  dependencies: client_sim_dep, link_with: core_libs)
foreach name : ['full', 'restore', 'waiting_logins', 'supplemented_policy']
  test('ceilings_' + name, simulated, args: [files('ceilings.py'), name],
    env: reference_env + {'MANY_POLICIES': many_policies.full_path()},
    depends: reference_programs + [many_policies],
    suite: ['e2e', 'plain'], protocol: 'tap', timeout: 900)
endforeach
test('team_former_keys', simulated, args: files('former_keys.py'), env: reference_env, depends: reference_programs,
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 300)
foreach name : ['events', 'restored', 'requester', 'large_logins', 'later_keys', 'foreign_key', 'listings']
  test('history_' + name, simulated, args: [files('history.py'), name], env: reference_env,
    depends: reference_programs + [pleiad_console], suite: ['e2e', 'plain'], protocol: 'tap', timeout: 300)
endforeach
foreach name : ['first', 'last']
  test('incident_removal_' + name, simulated, args: [files('incident.py'), name], env: reference_env,
    depends: reference_programs, suite: ['e2e', 'plain', 'manual'], protocol: 'tap', timeout: 600)
endforeach
test('promised_names', simulated, args: files('promised_names.py'), env: reference_env, depends: reference_programs,
  suite: ['e2e', 'plain', 'manual'], protocol: 'tap', timeout: 300)
foreach name : ['new_team', 'suspended_agent', 'own_keys', 'agent_groups', 'reused_name', 'restored_secret']
  test('protections_' + name, simulated, args: [files('protections.py'), name], env: reference_env,
    depends: reference_programs, suite: ['e2e', 'plain'], protocol: 'tap', timeout: 300)
endforeach
foreach name : ['settings', 'histories', 'metadata', 'theft_by_the_guide', 'theft_withdrawn_first',
                'theft_frozen_first', 'replaced_policy']
  test('own_keys_' + name, simulated, args: [files('own_keys.py'), name], env: reference_env,
    depends: reference_programs, suite: ['e2e', 'plain'], protocol: 'tap', timeout: 300)
endforeach
subdir('rules')
