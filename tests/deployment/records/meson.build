# A team's records: the register in one process, and the programs on real vaults.
records_args = {'c_args': test_args, 'include_directories': test_inc, 'dependencies': client_sim_dep,
  'link_with': [lib_test] + core_libs}
records_model = executable('test_records_model', 'test_model.c', 'abuse.c', 'copies.c', 'linearizable.c', 'world.c',
  kwargs: records_args)
test('records_model', records_model, env: full_size ? {'HISTORIES': '1000'} : {}, suite: ['unit', 'plain'],
  protocol: 'tap', timeout: full_size ? 1800 : 180)
test('records_register', executable('test_records_register', 'test_register.c', 'copies.c', 'world.c', kwargs: records_args),
  suite: 'unit', protocol: 'tap', timeout: 120)
test('records_guarded',
  executable('test_records_guarded', 'test_guarded.c', 'abuse.c', 'copies.c', 'world.c', kwargs: records_args),
  suite: 'unit', protocol: 'tap', timeout: 120)
by_name = executable('by_name', 'by_name.c', kwargs: records_args)
test('records', simulated, args: files('desks.py'), env: custody_env + {'BY_NAME': by_name.full_path()},
  suite: ['e2e', 'plain'], depends: typed_programs + [by_name, pleiad_agent], protocol: 'tap', timeout: 900)
test('records_damage', simulated, args: files('damage.py'), env: reference_env, suite: ['e2e', 'plain'],
  depends: reference_programs, protocol: 'tap', timeout: 600)
test('records_pins', executable('test_records_pins', 'test_pins.c', 'copies.c', 'world.c', kwargs: records_args),
  suite: ['unit', 'sweep'], protocol: 'tap', timeout: 120)
foreach name : ['names', 'forgeries', 'lasting', 'missing_pins', 'invented_keys']
  test('records_' + name, name == 'forgeries' ? unsimulated : simulated, args: files(name + '.py'),
    env: reference_env + {'OVERWRITE_RECORD': overwrite_record.full_path()},
    suite: ['e2e', 'plain'],
    depends: reference_programs + [overwrite_record, pleiad_console], protocol: 'tap', timeout: 600)
endforeach
test('records_provenance_pending', simulated, args: files('provenance.py'),
  env: reference_env + {'OVERWRITE_RECORD': overwrite_record.full_path()}, suite: ['e2e', 'plain'],
  depends: reference_programs + [overwrite_record], protocol: 'tap', timeout: 600)
foreach part : ['selection', 'missed', 'leases', 'outdated', 'refused']
  test('records_restrictions_' + part, simulated, args: [files('restrictions.py'), part], env: reference_env,
    suite: ['e2e', 'plain'], depends: reference_programs, protocol: 'tap', timeout: 600)
endforeach
guarded_desk = executable('guarded_desk', 'guarded_desk.c', kwargs: records_args)
test('records_survival', find_program('survival.py'), env: reference_env + {'GUARDED_DESK': guarded_desk.full_path()},
  suite: ['e2e', 'plain'], depends: reference_programs + [guarded_desk], protocol: 'tap', timeout: 1200)
foreach name : ['frozen', 'overwritten', 'survivor', 'replaced', 'partly_removed', 'held', 'audited', 'new_mounts',
                'foreign_lifetime', 'declared']
  test('kv_rules_' + name, simulated, args: [files('kv_rules.py'), name],
    env: reference_env + {'GUARDED_DESK': guarded_desk.full_path(), 'OVERWRITE_RECORD': overwrite_record.full_path()},
    suite: ['e2e', 'plain'], depends: reference_programs + [guarded_desk, overwrite_record], protocol: 'tap',
    timeout: 600)
endforeach
sdk_application = executable('sdk_application', 'sdk_application.c', kwargs: records_args)
foreach name, words : {'records_applications': [], 'records_applications_long': ['--long']}
  test(name, name == 'records_applications' ? simulated : unsimulated, args: [files('applications.py'), words],
    env: reference_env + {'OVERWRITE_RECORD': overwrite_record.full_path(), 'SDK_APPLICATION': sdk_application.full_path()},
    suite: ['e2e', 'plain'],
    depends: reference_programs + [overwrite_record, sdk_application], protocol: 'tap', timeout: 600)
endforeach
intruder = executable('intruder', 'intruder.c', kwargs: records_args)
foreach name : ['intrusion', 'reshares', 'lists']
  test('one_vault_' + name, simulated, args: [files('one_vault.py'), name],
    env: reference_env + {'INTRUDER': intruder.full_path(), 'LYING_VAULT': vaultd_lying.full_path()},
    suite: ['e2e', 'plain'], depends: reference_programs + [intruder, vaultd_lying], protocol: 'tap', timeout: 600)
endforeach
foreach part : ['promotion', 'retirement', 'template_only', 'reference', 'sole_administrator']
  test('literal_builds_' + part, simulated, args: [files('literal_builds.py'), part], env: reference_env,
    suite: ['e2e', 'plain'], depends: reference_programs, protocol: 'tap', timeout: 600)
endforeach
test('records_recent', executable('test_records_recent', 'test_recent.c', kwargs: records_args), suite: 'unit',
  protocol: 'tap')
many_cores = shared_module('many_cores', 'many_cores.c', override_options: ['b_sanitize=none'])
foreach part : ['listing', 'idle_keys', 'followed_keys', 'broken_feed', 'commands', 'repairs', 'threads']
  test('records_unchanged_' + part, simulated, args: [files('unchanged.py'), part, many_cores.full_path()],
    env: reference_env, suite: ['e2e', 'plain'],
    depends: reference_programs + [many_cores], protocol: 'tap', timeout: 600)
endforeach
listings = executable('listings', 'listings.c', kwargs: records_args)
foreach part : ['repairs', 'restore']
  test('records_continued_' + part, simulated, args: [files('continued.py'), part],
    env: reference_env + {'LISTINGS': listings.full_path()}, suite: ['e2e', 'plain'],
    depends: reference_programs + [listings], protocol: 'tap', timeout: 600)
endforeach
test('records_progress', executable('test_records_progress', 'test_progress.c', kwargs: records_args), suite: 'unit',
  protocol: 'tap')
test('records_rules', executable('test_records_rules',
  'test_feed.c', 'test_following.c', 'test_pin_verdicts.c', 'test_kept_listing.c', 'test_restored.c', 'test_wanted.c',
  link_args: ',--wrap='.join('-Wl', 'pl_cached_write', 'pl_cached_write_pushed', 'pl_files_read', 'pl_files_replace',
    'pl_register_judge_entries', 'pl_register_open', 'pl_register_read_until', 'pl_register_swap_until',
    'pl_sync_has_cache', 'pl_value_decrypt'),
  kwargs: rows_args), suite: 'unit', protocol: 'tap', timeout: 120)
