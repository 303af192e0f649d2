# Connections to vaults, rounds of requests, and key handles.
client_sources += files('ask_each.c', 'attempts.c', 'channel.c', 'data_owner.c', 'engine.c', 'exchange.c', 'failover.c',
  'folder.c', 'folder_export.c', 'hsm.c', 'key.c', 'owner_policy.c', 'quorum.c', 'reuse.c', 'round.c',
  'silence.c', 'spare.c', 'spare_apps.c', 'spenders.c', 'spread.c', 'statements.c', 'verdict.c', 'view.c', 'wire.c')
client_sources += files('pool.c', 'recipients.c', 'route.c', 'terms.c')
