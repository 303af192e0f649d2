tool_sources += files('asking.c', 'commands.c', 'input.c', 'session.c', 'types.c')
