tool_sources += files('repair.c')
