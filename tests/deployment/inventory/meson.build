# What status, drill and repair say of the inventory.
overwrite_record = executable('overwrite_record', 'overwrite_record.c', c_args: test_args,
  include_directories: test_inc, dependencies: client_sim_dep, link_with: core_libs)
foreach name, suites : {'status': [], 'records': [], 'deleted': [], 'unfinished': ['plain'],
                        'resumed_split': ['plain']}
  test('inventory_' + name, simulated, args: files(name + '.py'), suite: ['e2e'] + suites, protocol: 'tap',
    timeout: 300, env: reference_env + {'OVERWRITE_RECORD': overwrite_record.full_path()},
    depends: reference_programs + [overwrite_record])
endforeach
foreach parts : [['restrictions'], ['compromised'], ['during_upgrade', 'twins'], ['vouchers'],
                 ['leftovers', 'templates'], ['races', 'overtaken', 'late'], ['interrupted_reshares', 'interrupted'],
                 ['secrets', 'unrecorded', 'false_successor', 'missed_vault']]
  test('inventory_' + parts[0], parts[0] in ['vouchers', 'races', 'interrupted_reshares'] ? unsimulated : simulated,
    args: [files('generations.py'), parts], protocol: 'tap', timeout: 300,
    suite: ['e2e'] + (parts[0] == 'restrictions' ? [] : ['plain']), env: reference_env,
    depends: reference_programs)
endforeach
foreach part : ['created', 'sole', 'guards']
  test('inventory_looked_after_' + part, simulated, args: [files('looked_after.py'), part], env: reference_env,
    depends: reference_programs, suite: ['e2e', 'plain'], protocol: 'tap', timeout: 600)
endforeach
foreach part : ['team', 'sole', 'changes', 'shares']
  test('inventory_remedies_' + part, simulated, args: [files('remedies.py'), part], env: reference_env,
    depends: reference_programs, suite: ['e2e', 'plain'], protocol: 'tap', timeout: 600)
endforeach
foreach part : ['policies', 'members', 'freezes', 'builds', 'lost']
  test('inventory_repairers_' + part, simulated, args: [files('repairers.py'), part], env: reference_env,
    depends: reference_programs, suite: ['e2e', 'plain'], protocol: 'tap', timeout: 300)
endforeach
test('inventory_hosts_unit', executable('test_hosts', 'test_hosts.c', c_args: test_args, include_directories: test_inc,
  dependencies: client_sim_dep, link_with: [lib_test] + core_libs), suite: 'unit', protocol: 'tap')
test('inventory_hosts', find_program('hosts.py'), suite: ['e2e', 'plain'], protocol: 'tap', timeout: 300,
  env: reference_env, depends: reference_programs)
foreach part : ['room', 'deleted']
  test('inventory_limits_' + part, simulated, args: [files('limits.py'), part], env: reference_env,
    depends: reference_programs, suite: ['e2e', 'plain'], protocol: 'tap', timeout: 600)
endforeach
test('older_peers', simulated, args: files('older_peers.py'), env: reference_env + {'OLDER_VAULTD': vaultd_older.full_path()},
  depends: reference_programs + [vaultd_older], suite: ['e2e', 'plain'], protocol: 'tap', timeout: 600)
test('inventory_rules', executable('test_inventory_rules',
  'test_accounts.c', 'test_endings.c', 'test_secrets.c', 'test_verdicts.c', 'report.c',
  'test_repairing.c', 'test_warnings.c',
  link_args: ',--wrap='.join('-Wl', 'pl_deleted_remove', 'pl_health_advise', 'pl_listing_find', 'pl_origin_of',
    'pl_sources_find', 'pl_sync_has_cache', 'pl_tracked_verify', 'pl_health_check_vaults', 'pl_listing_add',
    'pl_health_note', 'pl_sources_read', 'pl_sources_reread', 'pl_trust_dates'),
  kwargs: rows_args), suite: 'unit', protocol: 'tap', timeout: 120)
