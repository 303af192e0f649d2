# Vault's KV engine in the agent, with the real programs.
foreach name, more : {'kv': ['kv.py', ['plain']], 'kv_faults': ['faults.py', ['long']],
                      'kv_clients': ['clients.py', ['long']], 'kv_guide': ['guide.py', ['long']]}
  test(name, find_program(more[0]), env: custody_env + {'LATER': agent_later.full_path()}, suite: ['e2e'] + more[1],
    depends: typed_programs + [pleiad_agent, agent_later], protocol: 'tap', timeout: 600)
endforeach
foreach name : ['mounts', 'migration']
  test('kv_' + name, find_program(name + '.py'), env: reference_env, suite: ['e2e', 'long'],
    depends: reference_programs, protocol: 'tap', timeout: 600)
endforeach
test('kv_move', find_program('move.py'), args: full_size ? '1000' : '40', env: reference_env, suite: ['e2e', 'long', 'plain'],
  depends: reference_programs, protocol: 'tap', timeout: full_size ? 3600 : 600)
