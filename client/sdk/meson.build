# What include/pleiad/sdk.h adds to the other headers.
client_sources += files('approvals.c', 'arguments.c', 'audit.c', 'builds.c', 'grants.c', 'keys.c', 'manage.c',
  'owner_key.c', 'names.c', 'secret.c', 'vaults.c')
