tool_sources += files('attend.c', 'command.c', 'complete.c', 'present.c')
