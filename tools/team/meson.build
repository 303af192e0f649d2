tool_sources += files('adopt.c', 'adopt_policy.c', 'commands.c', 'init.c', 'records.c', 'restore.c', 'session.c', 'show.c',
  'agents.c', 'logins.c', 'upgrade.c')
