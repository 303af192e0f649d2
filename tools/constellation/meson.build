tool_sources += files('adopt.c', 'apply.c', 'authorities.c', 'backup.c', 'builds.c', 'commands.c', 'configs.c',
  'derive.c', 'losses.c', 'stranding.c', 'survey.c',
  'lost.c', 'others.c', 'parts.c', 'plan.c', 'profiles.c', 'providers.c', 'record.c', 'restore.c',
  'roster.c', 'status.c', 'tcb.c', 'terms.c', 'update.c', 'vault_list.c')
tool_sources += files('closing.c', 'ssh.c', 'ssh_reply.c', 'tpm_check.c', 'tpms.c')
