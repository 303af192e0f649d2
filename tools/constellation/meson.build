tool_sources += files('apply.c', 'commands.c', 'plan.c', 'profiles.c', 'record.c', 'status.c', 'tcb.c', 'vault_list.c')
