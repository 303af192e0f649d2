# What exists, and its health: include/private/drill.h and inventory.h.
client_sources += files('advice.c', 'aftermath.c', 'authorities.c', 'builds.c', 'cohorts.c', 'copies.c', 'customer_problems.c',
  'customers.c', 'deletions.c',
  'exposure.c', 'forecast.c', 'generations.c', 'groups.c', 'health.c', 'holdings.c', 'holds.c', 'hosts.c', 'json.c', 'judge.c', 'last_known.c', 'limits.c',
  'lost.c', 'members.c', 'named.c', 'origin.c', 'owners.c', 'policies.c', 'problem.c', 'remembered.c',
  'repairers.c', 'requests.c', 'reshared.c', 'saved.c',
  'secrets.c', 'shares.c', 'sources.c', 'summary.c', 'survey.c', 'take.c', 'tracked.c', 'vaults.c', 'vendors.c',
  'unused.c', 'versions.c')
