tool_sources += files('command.c', 'file.c', 'fork.c', 'lead.c', 'open.c', 'output.c')
