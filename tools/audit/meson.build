tool_sources += files('acts.c', 'archived.c', 'filter.c', 'merged.c', 'positions.c', 'saved.c', 'sources.c',
                      'verify_key.c')
