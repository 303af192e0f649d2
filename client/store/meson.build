# The files in a folder's keys/.
client_sources += files('app_names.c', 'archive.c', 'beside.c', 'each.c', 'kv_names.c', 'lock.c', 'paths.c', 'stored.c', 'table.c')
