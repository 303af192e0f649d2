client_sources += files('collect.c', 'kv.c', 'list.c', 'seal.c')
