tool_sources += files('allow.c', 'view.c')
