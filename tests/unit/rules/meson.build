# The vault's decisions, each called directly with one thing wrong at a time; see team_world.h.
stand_ins = []
foreach name : ['pl_store_state', 'pl_store_durable', 'pl_store_resumed', 'pl_conn_user', 'pl_conn_budget', 'pl_conn_allowed',
    'pl_conn_address', 'pl_address_charge', 'pl_worker_now_ms', 'pl_tee_self', 'pl_clock_about', 'vaultd_claims_early',
    'pl_conn_worker', 'pl_conn_id_of', 'pl_worker_arg', 'pl_worker_timer', 'pl_ratls_parse', 'pl_ratls_verify', 'pl_store_spare',
    'pl_store_read', 'pl_store_appended', 'pl_store_wait', 'pl_store_put_away', 'pl_store_remove_archived']
  stand_ins += '-Wl,--wrap=' + name
endforeach
test('vault_rules', executable('vault_rules', 'team_world.c', 'backups.c', 'listed.c',
  'customers.c', 'customer_policy.c',
  'customer_world.c', 'data_owners.c', 'generations.c', 'hold_exchange.c',
  'holds.c', 'kv_locks.c', 'lagging.c', 'members.c', 'numbered.c',
  'parcels.c', 'quotas.c', 'rebuild.c', 'records.c', 'requests.c', 'roles.c', 'unlock.c',
  'waiting.c', 'daemon_world.c', 'daemon_archive.c', 'daemon_delivery.c', 'daemon_generations.c', 'daemon_parts.c',
  'daemon_rounds.c', 'daemon_routes.c',
  c_args: test_args, include_directories: test_inc,
  link_with: [lib_test] + vaultd_libs, link_args: stand_ins, dependencies: vaultd_deps + [tee_hardware_dep]),
  suite: ['unit', 'plain'], protocol: 'tap', timeout: 120)
