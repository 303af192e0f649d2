# The `pleiad` command: its nouns are listed in nouns.def.
tool_sources = files('approval.c', 'args.c', 'attest.c', 'audit.c', 'audit_compare.c', 'audit_follow.c', 'audit_key.c',
  'audit_read.c', 'audit_verify.c', 'client.c', 'completion.c', 'config.c', 'document.c', 'fido2.c', 'grant.c',
  'help.c', 'home.c', 'identity.c', 'job.c', 'key.c', 'key_list.c', 'luks.c', 'main.c', 'output.c', 'policy.c',
  'policy_diff.c', 'policy_explain.c', 'policy_set.c', 'policy_simulate.c', 'policy_vaults.c', 'policy_what_if.c',
  'proc.c', 'profile.c', 'profile_review.c', 'prompt.c', 'registry.c', 'seats.c', 'share.c', 'sim.c', 'vault.c',
  'vault_backup.c', 'vault_config.c', 'share/text.c')
foreach folder : ['approval', 'approve', 'attest', 'audit', 'boot', 'cli', 'collateral', 'constellation', 'custodian', 'dev',
  'drill', 'earlier', 'grant', 'image', 'import', 'key', 'luks', 'maintain', 'openpgp', 'policy', 'profile', 'repair', 'restore',
  'sim', 'status', 'team', 'tee', 'use']
  subdir(folder)
endforeach
# The nouns that are programs of their own have only their options and their launchers here.
tool_sources += files('agent/command.c', 'agent/kv_command.c', 'agent/launch.c', 'agent/waiting.c', 'move/command.c',
  'console/command.c', 'console/config.c', 'console/launch.c', 'console/send.c', 'secret/commands.c')
tool_deps = crypto_deps + [sim_dep, client_sim_dep, libfido2.partial_dependency(compile_args: true, includes: true),
  measure_dep, declare_dependency(link_with: lib_daemon)]
pleiad = executable('pleiad', tool_sources, 'secret/launch.c', c_pch: pch / 'tools.h', include_directories: root_inc,
  link_with: core_libs + [lib_platform], dependencies: tool_deps, install: true)
# Commands that need OpenPGP execute this program, which must lie beside it.
if get_option('locksmith')
  pleiad_secret = executable('pleiad-secret',
    'secret/add.c', 'secret/custodian.c', 'secret/enclave.c', 'secret/files.c', 'secret/gnupg.c', 'secret/inspect.c',
    'secret/keymaker.c', 'secret/new.c', 'secret/run.c', 'secret/send.c', 'secret/verify.c', 'secret/view.c',
    objects: pleiad.extract_objects(tool_sources),
    include_directories: root_inc, link_with: core_libs,
    dependencies: tool_deps + [locksmith_dep, trust_dep, dependency('gpgme')], install: true)
endif
# So does `pleiad agent`.
if get_option('agent')
  pleiad_agent = executable('pleiad-agent', tool_input_parts, tool_input_sources, 'args.c', 'help.c', 'output.c',
    'prompt.c', 'cli/noun_main.c', 'agent/command.c', 'agent/kv.c', 'agent/kv_command.c', 'agent/main.c',
    'console/config.c',
    'move/answer.c', 'move/command.c', 'move/history.c', 'move/keys.c', 'move/refusal.c', 'move/report.c', 'move/run.c', 'move/secrets.c',
    'move/limits.c', 'move/server.c',
    c_pch: pch / 'tools.h', include_directories: root_inc, link_with: core_libs, dependencies: agent_dep, install: true)
endif
# And `pleiad console`.
if get_option('console')
  pleiad_console = executable('pleiad-console', tool_input_parts, tool_input_sources, 'args.c', 'help.c', 'output.c',
    'prompt.c', 'cli/noun_main.c', 'console/command.c', 'console/main.c',
    include_directories: root_inc, link_with: core_libs, dependencies: console_dep, install: true)
endif
# For tests that call commands as functions.
tool_parts = tool_input_parts + files('args.c', 'help.c', 'output.c', 'prompt.c', 'share.c', 'share/text.c')
