tool_sources += files('commands.c', 'endorsement.c', 'enrol.c', 'pcrs.c', 'predict.c', 'provider.c')
