tool_sources += files('metrics.c', 'status.c', 'track.c')
