tool_sources += files('acts.c', 'archived.c',
  'copies.c', 'merged.c', 'paths.c', 'positions.c', 'sources.c', 'verify_key.c')
