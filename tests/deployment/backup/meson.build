# Backups of a team's vaults, restored by custodians with real gpg keys; see tests/harness/disaster.py.
foreach name : ['restore', 'survivor', 'guards', 'unrecorded', 'threshold']
  test('backup_' + name, name in ['survivor', 'guards', 'threshold'] ? unsimulated : simulated,
    args: files(name + '.py'), env: custody_env + reference_env,
    suite: ['e2e', 'plain'],
    depends: custodian_programs, protocol: 'tap', timeout: 900)
endforeach
record_names = executable('record_names', 'record_names.c', c_args: test_args, include_directories: test_inc,
  dependencies: client_sim_dep, link_with: core_libs)
test('backup_interrupted', simulated, args: files('interrupted.py'), suite: ['e2e', 'plain'],
  env: custody_env + reference_env + {'RECORD_NAMES': record_names.full_path()},
  depends: custodian_programs + [record_names], protocol: 'tap', timeout: 900)
foreach story : ['total', 'stale', 'taken', 'none', 'survived', 'versions', 'unrepaired', 'advice',
    'frozen']
  test('backup_losses_' + story, simulated, args: [files('losses.py'), story], env: reference_env,
    suite: ['e2e', 'plain'], depends: reference_programs, protocol: 'tap', timeout: 900)
endforeach
foreach story : ['policy', 'policy_survivor', 'versions', 'given_up', 'moved', 'deleted']
  test('backup_aftermath_' + story, story in ['policy', 'policy_survivor'] ? unsimulated : simulated,
    args: [files('aftermath.py'), story], env: reference_env,
    suite: ['e2e', 'plain'], depends: reference_programs,
    protocol: 'tap', timeout: 900)
endforeach
foreach story : ['participants', 'stale', 'late', 'report', 'pinned', 'lapsed', 'disk', 'disk_survivor', 'creator',
    'creator_survivor', 'distrusted', 'lapsed_leaver', 'stale_disk', 'from_laptops', 'late_versions', 'late_lease',
    'late_disk']
  test('backup_restrictions_' + story, simulated, args: [files('restrictions.py'), story],
    env: reference_env + {'OVERWRITE_RECORD': overwrite_record.full_path()}, suite: ['e2e', 'plain'],
    depends: reference_programs + [overwrite_record], protocol: 'tap', timeout: 900)
endforeach
test('backup_contested', simulated, args: files('contested.py'),
  env: custody_env + reference_env + {'OVERWRITE_RECORD': overwrite_record.full_path()},
  suite: ['e2e', 'plain'], depends: custodian_programs + [overwrite_record], protocol: 'tap', timeout: 900)
test('backup_one_secret', simulated, args: files('one_secret.py'), env: reference_env, suite: ['e2e'],
  depends: reference_programs, protocol: 'tap', timeout: 900)
foreach story : ['kinds', 'names', 'guards', 'reshared', 'restrictions', 'bystanders', 'lapses', 'pins',
    'outdated_folders']
  test('single_items_' + story, simulated, args: [files('single_items.py'), story], suite: ['e2e', 'plain'],
    env: reference_env + {'OVERWRITE_RECORD': overwrite_record.full_path()},
    depends: reference_programs + [overwrite_record], protocol: 'tap', timeout: 900)
endforeach
foreach story : ['ways', 'reused_paths', 'outages', 'limits', 'erasing']
  test('backup_replaced_' + story, simulated, args: [files('replaced_values.py'), story], env: reference_env,
    suite: ['e2e'], depends: reference_programs, protocol: 'tap', timeout: 900)
endforeach
test('backup_verifying', simulated, args: files('verifying.py'), env: reference_env, suite: ['e2e', 'plain'],
  depends: reference_programs, protocol: 'tap', timeout: 900)
take_backup = executable('take_backup', 'take_backup.c', c_args: test_args, include_directories: test_inc,
  dependencies: client_sim_dep, link_with: core_libs, link_args: '-Wl,--wrap=pl_round_run,--wrap=pl_api_write')
foreach part : ['vanished', 'full_disk', 'off_site']
  test('backup_retention_' + part, simulated, args: [files('retention.py'), part], suite: ['e2e', 'plain'],
    protocol: 'tap', env: custody_env + reference_env + {'TAKE_BACKUP': take_backup.full_path()},
    depends: custodian_programs + reference_programs + [take_backup], timeout: 900)
endforeach
foreach story : ['empty', 'faulty', 'newer', 'fork', 'one_survivor', 'two_survivors', 'outage', 'elsewhere', 'kills',
    'misled', 'false_invitation', 'roots', 'late_split', 'absent', 'dated_ahead', 'lost_keys', 'rated']
  test('restore_' + story, simulated, args: [files('leading.py'), story], suite: ['e2e', 'plain'],
    env: custody_env + reference_env + {'TAKE_BACKUP': take_backup.full_path()},
    depends: reference_programs + [take_backup], protocol: 'tap', timeout: 900)
endforeach
foreach name, run : {'keeping': ['keeping.py', []], 'outage': ['keeping.py', ['--long']],
    'writes': ['writes.py', []], 'load': ['writes.py', ['--load']]}
  test('backup_' + name, name == 'keeping' ? unsimulated : simulated, args: [files(run[0]), run[1]],
    suite: ['e2e', 'plain'], protocol: 'tap',
    env: custody_env + reference_env + {'TAKE_BACKUP': take_backup.full_path()},
    depends: custodian_programs + reference_programs + [take_backup], timeout: 900)
endforeach
shelf_wraps = []
foreach name : ['team_list_read', 'chains_agree', 'parts_load', 'page_load', 'round_run', 'clock_wall', 'hsm_borrow',
    'hsm_close', 'register_exists', 'engine_is_current']
  shelf_wraps += '-Wl,--wrap=pl_' + name
endforeach
test('backup_rules', executable('test_backup_rules', 'shelf.c', 'test_fetching.c', 'test_instance.c', 'test_ledger.c',
  'test_losses.c', 'test_reading.c', 'test_restoring.c', 'test_retention.c', 'test_review.c', 'test_review_disks.c',
  'test_review_entries.c', 'test_review_holds.c', 'test_review_unrecorded.c', 'test_secrets.c', 'test_taking.c',
  'test_signing.c', kwargs: rows_program, link_args: shelf_wraps), protocol: 'tap', timeout: 120)
# These files include sources of `pleiad`, and take the rest of it from an archive.
pleiad_archive = static_library('pleiad_objects', objects: pleiad.extract_all_objects(recursive: false))
test('restore_rules', executable('test_restore_rules', 'test_confirming.c', 'test_leading.c',
  'test_participating.c', '../maintain/test_names.c', '../requests/test_choices.c',
  c_args: rows_program['c_args'], include_directories: test_inc, dependencies: tool_deps,
  link_with: [lib_test, pleiad_archive] + core_libs, link_args: '-Wl,--wrap=main'), suite: 'plain', protocol: 'tap')
