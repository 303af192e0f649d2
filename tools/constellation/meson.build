tool_sources += files('adopt.c', 'apply.c', 'commands.c', 'configs.c', 'derive.c', 'plan.c', 'profiles.c',
  'record.c', 'roster.c', 'status.c', 'tcb.c', 'vault_list.c')
