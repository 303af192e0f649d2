# Replicas of typed keys, and drills: include/pleiad/replicas.h and drill.h.
client_sources += files('approval.c', 'descriptor.c', 'drill.c', 'health.c', 'inventory.c', 'journal.c', 'margin.c',
  'policy.c', 'replicate.c', 'rotate.c', 'survey.c', 'vaults.c')
