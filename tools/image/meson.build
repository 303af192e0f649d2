tool_sources += files('commands.c', 'endorsement.c', 'enrol.c', 'predict.c')
