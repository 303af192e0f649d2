tool_sources += files('metrics.c', 'names.c', 'status.c', 'track.c')
