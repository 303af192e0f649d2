client_sources += files('apart.c', 'beside.c', 'box.c', 'change.c', 'convert.c', 'key.c', 'list.c', 'migrate.c',
  'mount.c', 'policy.c', 'read.c', 'tidy.c', 'writer.c')
