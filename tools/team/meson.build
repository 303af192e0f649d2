tool_sources += files('commands.c', 'session.c', 'show.c')
