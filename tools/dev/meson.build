tool_sources += files('builds.c', 'change.c', 'commands.c', 'follow.c', 'members.c', 'process.c', 'team.c', 'tees.c',
  'up.c', 'update.c')
