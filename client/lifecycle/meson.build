# Administering keys: include/pleiad/{admin,policy,approval,audit,signer}.h.
client_sources += files('access.c', 'access_edit.c', 'access_plan.c', 'admin.c', 'approval.c', 'approval_describe.c',
  'approval_key.c', 'approval_pins.c', 'data_grant.c',
  'audit.c', 'audit_entry.c', 'describe.c', 'explain.c', 'history.c', 'policy.c', 'profiles.c',
  'request.c', 'roster_builds.c', 'roster_difference.c', 'roster_losses.c', 'roster_paths.c',
  'roster_request.c', 'templates.c', 'threshold.c', 'vacant.c', 'vault_status.c')
foreach header : ['access', 'admin', 'approval', 'audit', 'data_owner', 'policy', 'signer', 'team']
  install_headers(meson.project_source_root() / 'include/pleiad' / header + '.h', subdir: 'pleiad')
endforeach
install_man(meson.project_source_root() / 'docs/man/libpleiad-admin.3')
client_sources += files('app_template.c')
