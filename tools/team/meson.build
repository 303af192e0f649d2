tool_sources += files('accept.c', 'adopt.c', 'adopt_policy.c', 'agents.c', 'applications.c', 'commands.c', 'customers.c', 'found.c', 'init.c', 'invite.c',
  'join.c', 'later.c', 'leaving.c', 'logins.c', 'records.c', 'replies.c',
  'restore.c', 'session.c', 'show.c', 'suspend.c', 'templates.c')
