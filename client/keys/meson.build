# Opening and using keys: include/private/key.h.
client_sources += files('call.c', 'deletion.c', 'format.c', 'manage.c', 'message.c', 'open.c', 'operations.c',
  'origin.c', 'pinned.c', 'shares.c', 'versions.c')
