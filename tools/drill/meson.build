tool_sources += files('drill.c')
