lib_policy = static_library('pl_policy', 'audit_right.c', 'change.c', 'check_new.c', 'config.c', 'config_vaults.c',
  'customer.c', 'data_owner.c', 'denial.c', 'evaluate.c', 'explain.c', 'extraction.c', 'facts.c', 'issuers.c', 'jwt.c', 'keep.c',
  'load.c', 'load_conditions.c', 'load_data_owner.c', 'load_guards.c', 'load_principals.c', 'load_profile.c',
  'load_rules.c', 'params.c', 'quota.c', 'render.c', 'render_minimums.c', 'rights.c', 'say.c', 'staged.c', 'statement.c',
  'statement_verify.c', 'transfer.c', 'webauthn.c', 'words.c', 'backup/backup.c', 'backup/custodian_drill.c',
  'backup/parts.c', 'backup/unlock.c', 'holds/hold.c', 'holds/list.c', 'holds/numbered.c', 'team/annex.c',
  'team/agents.c', 'team/builds.c', 'team/closing.c', 'team/withdrawn.c',
  'team/generation.c', 'team/roster.c', 'team/roster_chain.c', 'team/team.c',
  c_pch: pch / 'core.h', include_directories: core_inc)
