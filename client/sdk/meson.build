# What include/pleiad/sdk.h adds to the other headers.
client_sources += files('approvals.c', 'arguments.c', 'audit.c', 'keys.c', 'manage.c', 'names.c', 'secret.c', 'vaults.c')
