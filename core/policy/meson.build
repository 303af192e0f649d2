lib_policy = static_library('pl_policy', 'annex.c', 'audit_right.c', 'backup.c', 'builds.c', 'check_new.c', 'data_owner.c', 'load_data_owner.c', 'extraction.c', 'rights.c',
  'change.c', 'config.c', 'config_vaults.c', 'denial.c', 'evaluate.c', 'explain.c', 'facts.c', 'issuers.c', 'jwt.c', 'keep.c', 'load.c', 'load_conditions.c',
  'load_guards.c', 'load_principals.c', 'load_profile.c', 'load_rules.c', 'params.c', 'transfer.c', 'quota.c', 'render.c', 'roster.c', 'roster_chain.c', 'team.c', 'custodian_drill.c', 'parts.c', 'unlock.c',
  'generation.c', 'hold.c', 'hold_list.c', 'say.c', 'staged.c', 'statement.c', 'statement_verify.c', 'webauthn.c', 'words.c',
  c_pch: pch / 'core.h', include_directories: core_inc)
