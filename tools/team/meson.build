tool_sources += files('commands.c', 'records.c', 'session.c', 'show.c')
