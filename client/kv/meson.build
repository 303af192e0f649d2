client_sources += files('apart.c', 'beside.c', 'box.c', 'change.c', 'key.c', 'list.c', 'mount.c', 'policy.c', 'read.c',
  'tidy.c', 'writer.c', 'compat/change.c', 'compat/collect.c', 'compat/convert.c', 'compat/migrate.c', 'compat/seal.c')
