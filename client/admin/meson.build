# Administering keys: include/private/{access,admin,audit,policy}.h.
client_sources += files('access.c', 'access_edit.c', 'access_plan.c', 'admin.c', 'app_builds.c', 'app_template.c',
  'archive_file.c', 'archive_read.c', 'archive_write.c', 'audit.c', 'audit_entry.c',
  'audit_events.c', 'audit_sentences.c', 'describe.c', 'explain.c',
  'follow.c', 'history.c', 'last_known.c',
  'overtaken.c', 'owned.c', 'policy.c', 'profiles.c', 'repairer.c', 'request.c',
  'revocation.c', 'state.c', 'templates.c', 'threshold.c', 'vacant.c', 'vault_status.c')
