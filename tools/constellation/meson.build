tool_sources += files('adopt.c', 'apply.c', 'builds.c', 'commands.c', 'parts.c', 'update.c', 'configs.c', 'derive.c', 'lost.c', 'plan.c', 'profiles.c',
  'losses.c', 'providers.c', 'record.c', 'roster.c', 'status.c', 'tcb.c', 'vault_list.c')
tool_sources += files('authorities.c', 'backup.c', 'restore.c', 'terms.c')
