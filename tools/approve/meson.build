tool_sources += files('announce.c', 'attend.c', 'command.c', 'complete.c', 'present.c')
