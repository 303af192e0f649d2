tool_sources += files('acts.c', 'archived.c',
  'copies.c', 'filter.c', 'merged.c', 'paths.c', 'positions.c', 'sources.c', 'verify_key.c')
