tool_sources += files('adopt.c', 'adopt_policy.c', 'commands.c', 'records.c', 'session.c', 'show.c')
