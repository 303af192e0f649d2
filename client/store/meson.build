# The files in a folder's keys/.
client_sources += files('kv_names.c', 'names.c', 'stored.c')
