# Owners of split secrets who do not trust the team that runs the vaults: include/private/customers.h.
client_sources += files('acceptance.c', 'collateral.c', 'folder.c', 'last_known.c', 'policy.c', 'recovery.c', 'served.c')
