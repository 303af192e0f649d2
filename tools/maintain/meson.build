tool_sources += files('backups.c', 'command.c', 'pass.c', 'report.c')
