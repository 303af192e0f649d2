tool_sources += files('adopt.c', 'adopt_policy.c', 'agents.c', 'commands.c', 'init.c', 'logins.c', 'records.c',
  'restore.c', 'session.c', 'show.c', 'suspend.c', 'templates.c', 'upgrade.c')
