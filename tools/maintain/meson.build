tool_sources += files('archive.c', 'backups.c', 'command.c', 'pass.c', 'report.c')
