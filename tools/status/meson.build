tool_sources += files('metrics.c', 'status.c')
