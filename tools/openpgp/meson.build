tool_sources += files('commands.c', 'origin.c', 'packets.c')
