client_sources += files('collect.c', 'entry.c', 'kv.c', 'list.c', 'seal.c')
