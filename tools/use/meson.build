tool_sources += files('commands.c', 'input.c', 'session.c', 'types.c')
