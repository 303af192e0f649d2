tool_sources += files('appoint.c', 'session.c')
