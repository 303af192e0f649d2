# What the releases stored and offered still works; README.md lists the fixtures. A test that uses released.py
# takes `compat_env` and `compat_depends`.
compat_preload = shared_library('compat_preload', 'preload.c', c_args: ['-U_GNU_SOURCE', '-D_DEFAULT_SOURCE'],
  override_options: ['b_sanitize=none'])
compat_env = {'PLEIAD': pleiad.full_path(), 'COMPAT_PRELOAD': compat_preload.full_path(), 'PYTHONDONTWRITEBYTECODE': '1'}
# A script's --write needs this library in COMPAT_RECORDER.
compat_recorder = shared_library('compat_recorder', 'recorder.c', dependencies: openssl,
  override_options: ['b_sanitize=none'])
compat_depends = [pleiad, simd, vaultd_sim, registryd, compat_preload]
misdescribed = executable('misdescribed', 'misdescribed.c', c_args: test_args, include_directories: test_inc,
  dependencies: client_sim_dep, link_with: core_libs)

# Each row is a test. Only `script` is required.
#   args      the script's arguments
#   also      programs that the test needs besides compat_depends
#   only      programs that it needs instead of compat_depends
#   env       variables besides compat_env
#   direct    true if it runs outside the simulator
#   suite     its suites, if they are not e2e and plain
#   timeout   its time limit, if that is not 240 seconds
compat_tests = {
  # Whole folders and deployments
  'compat_stored_49fe2ed': {'script': 'stored.py', 'args': ['49fe2ed'], 'suite': 'e2e'},
  'compat_stored_5eb86461': {'script': 'stored.py', 'args': ['5eb86461'], 'suite': 'e2e'},
  'compat_owner_bbe2c74c': {'script': 'deployments.py', 'args': ['bbe2c74c', 'owner'],
                            'also': [pleiad_agent, pleiad_secret]},
  'compat_team_bbe2c74c': {'script': 'deployments.py', 'args': ['bbe2c74c', 'team'],
                           'also': [pleiad_agent, pleiad_secret]},
  'compat_full_05ffe1e8': {'script': 'deployments.py', 'args': ['05ffe1e8', 'full'],
                           'also': [pleiad_agent, pleiad_secret]},
  'compat_full_a4f3958b': {'script': 'deployments.py', 'args': ['a4f3958b', 'full'],
                           'also': [pleiad_agent, pleiad_secret]},
  'compat_reference_b91f6dae': {'script': 'deployments.py', 'args': ['b91f6dae', 'reference'], 'direct': true,
                                'also': [pleiad_agent, pleiad_secret]},
  'compat_reference_3709ba69': {'script': 'deployments.py', 'args': ['3709ba69', 'reference'], 'direct': true,
                                'also': [pleiad_agent, pleiad_secret]},
  'compat_reference_91459db2': {'script': 'deployments.py', 'args': ['91459db2', 'reference'],
                                'also': [pleiad_agent, pleiad_secret]},
  'compat_reference_f73ebc0e': {'script': 'deployments.py', 'args': ['f73ebc0e', 'reference'],
                                'also': [pleiad_agent, pleiad_secret]},

  # Keys and secrets
  'compat_typed_c95443a': {'script': 'typed.py', 'args': ['c95443a'], 'suite': 'e2e'},
  'compat_typed_5eb86461': {'script': 'typed.py', 'args': ['5eb86461'], 'suite': 'e2e'},
  'compat_rsa': {'script': 'rsa_keys.py', 'suite': 'e2e'},
  'compat_post_quantum': {'script': 'post_quantum_keys.py'},
  'compat_post_quantum_both': {'script': 'post_quantum_keys.py', 'args': ['--both'], 'direct': true, 'timeout': 600},
  'compat_copies': {'script': 'copies.py'},
  'compat_co_owners': {'script': 'co_owners.py'},
  'compat_survivors': {'script': 'survivors.py'},
  'compat_holds': {'script': 'holds.py', 'also': [pleiad_agent]},
  'compat_generations': {'script': 'generations.py'},
  'compat_provenance': {'script': 'provenance.py', 'also': [misdescribed],
                        'env': {'MISDESCRIBED': misdescribed.full_path()}},
  'compat_pins': {'script': 'pins.py'},
  'compat_shares_bbe2c74c': {'script': 'shares.py', 'args': ['bbe2c74c'], 'direct': true, 'also': [pleiad_secret]},
  'compat_shares_b02bb76a': {'script': 'shares.py', 'args': ['b02bb76a'], 'direct': true, 'also': [pleiad_secret]},
  'compat_unfinished': {'script': 'unfinished.py', 'suite': 'e2e'},
  'compat_rebuild': {'script': 'rebuild.py', 'direct': true, 'suite': 'e2e'},

  # Threshold keys
  'compat_threshold': {'script': 'threshold_keys.py'},
  'compat_threshold_epochs': {'script': 'threshold_epochs.py'},
  'compat_dropped_epochs': {'script': 'dropped_epochs.py'},
  'compat_threshold_team': {'script': 'threshold_team.py'},
  'compat_threshold_backup': {'script': 'threshold_backup.py', 'direct': true, 'also': [pleiad_secret]},
  'compat_threshold_attestations': {'script': 'threshold_attestations.py', 'direct': true,
                                    'only': [pleiad, compat_preload], 'suite': 'e2e', 'timeout': 60},
  'compat_frozen_ceremonies': {'script': 'frozen_ceremonies.py'},

  # Teams and applications
  'compat_records': {'script': 'records.py'},
  'compat_annex': {'script': 'annex.py', 'also': [pleiad_secret]},
  'compat_supplements': {'script': 'supplements.py'},
  'compat_waiting': {'script': 'waiting_requests.py'},
  'compat_replies': {'script': 'replies.py', 'direct': true, 'only': [pleiad, pleiad_secret], 'timeout': 60},
  'compat_applications': {'script': 'applications.py', 'args': ['9f9f70f5']},
  'compat_retirement': {'script': 'applications.py', 'args': ['15b55c0f']},
  'compat_build_lists': {'script': 'build_lists.py'},
  'compat_customers': {'script': 'customers.py'},
  'compat_data_owners': {'script': 'data_owners.py', 'args': get_option('console') ? ['--console'] : [],
                         'also': get_option('console') ? [pleiad_console] : []},

  # Backups
  'compat_custodians': {'script': 'custodians.py', 'also': [pleiad_secret]},
  'compat_backup': {'script': 'backup.py', 'also': [pleiad_secret]},
  'compat_backup_index': {'script': 'backup_index.py', 'direct': true, 'also': [pleiad_secret]},
  'compat_backup_pins': {'script': 'backup_pins.py', 'direct': true, 'also': [pleiad_secret]},
  'compat_backup_deleted': {'script': 'backup_deleted.py', 'direct': true, 'also': [pleiad_secret]},
  'compat_backup_ledger': {'script': 'backup_ledger.py'},
  'compat_numbered_holds': {'script': 'numbered_holds.py', 'direct': true, 'also': [pleiad_secret]},
  'compat_replaced': {'script': 'replaced_values.py'},
  'compat_restore_bbe2c74c': {'script': 'restore.py', 'args': ['bbe2c74c'], 'also': [pleiad_secret]},
  'compat_restore_b91f6dae': {'script': 'restore.py', 'args': ['b91f6dae'], 'also': [pleiad_secret]},
  'compat_restore_52b3173b': {'script': 'restore.py', 'args': ['52b3173b'], 'also': [pleiad_secret]},
  'compat_loss_report': {'script': 'loss_report.py', 'direct': true, 'only': [pleiad], 'timeout': 60},

  # Vaults and their logs
  'compat_history': {'script': 'history.py', 'direct': true, 'suite': 'e2e'},
  'compat_receipts': {'script': 'receipts.py'},
  'compat_unlinkable': {'script': 'unlinkable_secret.py'},
  'compat_archive': {'script': 'archive.py', 'args': ['0.4.0'], 'also': [pleiad_agent]},
  'compat_archive_chained': {'script': 'archive.py', 'args': ['0.5.0'], 'also': [pleiad_agent]},
  'compat_team_log': {'script': 'team_log.py'},
  'compat_collateral': {'script': 'collateral.py'},
  'compat_vault_list': {'script': 'vault_list.py'},
  'compat_unlock': {'script': 'unlock.py', 'direct': true, 'also': [pleiad_secret]},
  'compat_image': {'script': 'image_disks.py', 'direct': true, 'timeout': 120,
                   'only': [pleiad, vaultd, image_init, enrold, compat_preload],
                   'env': {'INIT': image_init.full_path(), 'ENROLD': enrold.full_path(), 'VAULTD': vaultd.full_path()}},

  # The agent
  'compat_agent_files': {'script': 'agent_files.py', 'also': [pleiad_agent], 'suite': 'e2e'},
  'compat_pkcs11_attributes': {'script': 'pkcs11_attributes.py', 'also': [pleiad_agent], 'suite': 'e2e'},
  'compat_logins': {'script': 'logins.py', 'also': [pleiad_agent]},
  'compat_roles': {'script': 'roles.py', 'also': [pleiad_agent]},
  'compat_kv': {'script': 'secrets_by_path.py', 'also': [pleiad_agent]},
  'compat_kv_new': {'script': 'secrets_by_path.py', 'args': ['--new'], 'also': [pleiad_agent]},
  'compat_from_vault': {'script': 'from_vault.py', 'also': [pleiad_agent]},

  # Other files
  'compat_luks_token': {'script': 'luks_token.py', 'direct': true, 'only': [pleiad], 'timeout': 60},
  'compat_small_files': {'script': 'small_files.py', 'direct': true, 'also': [pleiad_agent, age_plugin],
                         'env': {'AGE_PLUGIN': age_plugin.full_path()}},
  'compat_additions': {'script': 'additions.py', 'also': [pleiad_agent]},
  'compat_other_files': {'script': 'other_files.py', 'also': [pleiad_secret, locksmithd, witnessd],
                         'env': {'LOCKSMITHD': locksmithd.full_path(), 'WITNESSD': witnessd.full_path()}},
}
foreach release : ['0.2.0', '0.5.0']
  compat_tests += {'compat_gate_' + release.underscorify():
                   {'script': 'gate.py', 'args': [release], 'also': [pleiad_agent, pleiad_secret]}}
endforeach
foreach release : ['0.2.0', '0.3.0', '0.4.0', '0.5.0', '0.6.0']
  foreach kind : ['team', 'backup']
    compat_tests += {'compat_upgrade_@0@_@1@'.format(kind, release.underscorify()):
                     {'script': 'upgrades.py', 'args': [release, kind], 'also': [pleiad_agent, pleiad_secret]}}
  endforeach
endforeach
if get_option('console')
  compat_tests += {
    'compat_console': {'script': 'console.py', 'also': [pleiad_console]},
    'compat_console_builds': {'script': 'console_builds.py', 'also': [pleiad_console]},
  }
endif

foreach name, row : compat_tests
  if row.get('direct', false)
    compat_program = find_program(row['script'])
    compat_args = row.get('args', [])
  else
    compat_program = simulated
    compat_args = [files(row['script']), row.get('args', [])]
  endif
  test(name, compat_program, args: compat_args, env: compat_env + row.get('env', {}),
    depends: row.get('only', compat_depends) + row.get('also', []), suite: row.get('suite', ['e2e', 'plain']),
    protocol: 'tap', timeout: row.get('timeout', 240))
endforeach

test('fixture_sizes', find_program('sizes.py'), env: {'PYTHONDONTWRITEBYTECODE': '1'}, suite: 'plain', protocol: 'tap')
test('fixture_packing', simulated, args: files('test_packing.py'), depends: [compat_depends, compat_recorder],
  env: compat_env + {'COMPAT_RECORDER': compat_recorder.full_path()}, suite: ['e2e', 'plain'], protocol: 'tap',
  timeout: 240)

signed_text = executable('signed_text', 'signed_text.c', include_directories: test_inc, link_with: core_libs,
  dependencies: crypto_deps)
signed_policies = []
foreach name : ['minimal', 'all-conditions', 'bare-bearer', 'strict-counter', 'guards-with-approvals', 'profiles',
                'self-approval', 'expires']
  signed_policies += files('../policy/snapshots' / name + '.json')
endforeach
foreach name : ['full', 'disk-released', 'disk-sealed', 'disk-quota', 'disk-audited', 'disk-two-of-three-owners',
                'backup-step-up']
  signed_policies += files('0.1.0/initial/policies' / name + '.json')
endforeach
test('compat_signed_text', signed_text, suite: 'policy', protocol: 'tap',
  args: ['e34a5ce06665a4f5fa7051025e5bcbf5bf48a29057846ca525f181ae73a38f09', signed_policies])

test('compat_enrolment', executable('compat_enrolment', 'enrolment.c', c_args: test_args, include_directories: test_inc,
  link_with: [lib_vendor_tests, lib_test] + core_libs, dependencies: [fixture_dep] + crypto_deps), suite: 'kat',
  protocol: 'tap')
test('compat_owners_record', executable('compat_owners_record', 'owners_record.c', c_args: test_args,
  include_directories: test_inc, link_with: [lib_test] + core_libs, dependencies: client_sim_dep), suite: 'kat',
  protocol: 'tap')
test('compat_position', executable('compat_position', 'position.c', c_args: test_args, include_directories: test_inc,
  link_with: [lib_test] + core_libs, dependencies: client_sim_dep), suite: 'kat', protocol: 'tap')
