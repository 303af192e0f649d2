tool_sources += files('acts.c', 'copies.c', 'merged.c', 'positions.c', 'sources.c', 'verify_key.c')
