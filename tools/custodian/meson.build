tool_sources += files('appoint.c', 'drill.c', 'recover.c', 'report.c', 'session.c', 'verify.c')
