# What exists, and its health: include/pleiad/drill.h and inventory.h.
client_sources += files('advice.c', 'authorities.c', 'copies.c', 'exposure.c', 'generations.c',
  'health.c', 'holdings.c', 'json.c', 'judge.c', 'members.c', 'named.c', 'saved.c',
  'secrets.c', 'shares.c', 'sources.c', 'summary.c', 'survey.c', 'take.c', 'tracked.c', 'vaults.c', 'vendors.c', 'versions.c')
client_sources += files('cohorts.c', 'owners.c')
client_sources += files('builds.c', 'hosts.c', 'lost.c', 'origin.c', 'reshared.c')
