client_sources += files('collect.c', 'entry.c', 'kv.c', 'list.c', 'names.c', 'seal.c')
