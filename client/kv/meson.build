client_sources += files('beside.c', 'box.c', 'change.c', 'collect.c', 'convert.c', 'key.c', 'migrate.c', 'mount.c', 'read.c',
  'policy.c', 'tidy.c', 'writer.c', 'kv.c', 'list.c', 'seal.c')
