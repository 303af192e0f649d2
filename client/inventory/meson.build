# What exists, and its health: include/pleiad/drill.h and inventory.h.
client_sources += files('advice.c', 'authorities.c', 'builds.c', 'cohorts.c', 'copies.c', 'exposure.c', 'generations.c',
  'health.c', 'holdings.c', 'holds.c', 'hosts.c', 'json.c', 'judge.c', 'lost.c', 'members.c', 'named.c', 'origin.c', 'owners.c',
  'reshared.c', 'saved.c', 'secrets.c', 'shares.c', 'sources.c', 'summary.c', 'survey.c', 'take.c', 'tracked.c',
  'aftermath.c', 'deletions.c', 'issuers.c', 'limits.c', 'problem.c', 'requests.c', 'vaults.c', 'vendors.c',
  'versions.c')
