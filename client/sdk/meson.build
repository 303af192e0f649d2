# What include/pleiad/sdk.h adds to the other headers.
client_sources += files('approvals.c', 'arguments.c', 'keys.c', 'manage.c', 'secret.c', 'vaults.c')
