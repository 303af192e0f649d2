# The health of replicas and shares: include/pleiad/drill.h and inventory.h.
client_sources += files('drill.c', 'health.c', 'inventory.c', 'margin.c', 'members.c', 'survey.c', 'vaults.c')
