# Vault's KV engine in the agent, with the real programs.
foreach name, more : {'kv': ['kv.py', ['plain']], 'kv_faults': ['faults.py', []],
                      'kv_clients': ['clients.py', []], 'kv_guide': ['guide.py', ['manual']]}
  test(name, name in ['kv_clients', 'kv_guide'] ? unsimulated : simulated, args: files(more[0]),
    env: reference_env + {'LATER': agent_later.full_path()}, suite: ['e2e'] + more[1],
    depends: typed_programs + [pleiad_agent, agent_later], protocol: 'tap', timeout: 600)
endforeach
foreach name : ['mounts', 'migration']
  test('kv_' + name, simulated, args: files(name + '.py'), suite: ['e2e'],
    env: reference_env + {'OVERWRITE_RECORD': overwrite_record.full_path()},
    depends: reference_programs + [overwrite_record], protocol: 'tap', timeout: 600)
endforeach
test('kv_move', find_program('move.py'), args: full_size ? '1000' : '40', env: reference_env, suite: ['e2e', 'plain'],
  depends: reference_programs, protocol: 'tap', timeout: full_size ? 3600 : 600)
test('kv_move_openbao', find_program('openbao.py'), env: reference_env, suite: ['e2e', 'plain'],
  depends: reference_programs, protocol: 'tap', timeout: 600)
vaultd_crowded = executable('pleiad-vaultd-crowded', 'crowded.c', include_directories: root_inc,
  link_whole: lib_vaultd, link_with: vaultd_libs, dependencies: vaultd_deps + [tee_sim_dep],
  link_args: '-Wl,--wrap=pl_vault_register')
test('kv_full', simulated, args: files('full.py'), env: reference_env + {'CROWDED_VAULT': vaultd_crowded.full_path()},
  suite: ['e2e'], depends: reference_programs + [vaultd_crowded], protocol: 'tap', timeout: 600)
