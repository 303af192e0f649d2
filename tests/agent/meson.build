# The agent with the real programs that use it; see world.py.
foreach name, more : {'agent': ['agent.py', []], 'agent_vault_clients': ['vault_clients.py', ['long']]}
  test(name, find_program(more[0]), env: {'PLEIAD': pleiad.full_path(), 'PYTHONDONTWRITEBYTECODE': '1'},
    depends: [pleiad, pleiad_agent, simd, vaultd_sim, registryd], suite: ['e2e'] + more[1], protocol: 'tap',
    timeout: 240)
endforeach
foreach name, args : {'agent_maintenance': [], 'agent_maintenance_witnessed': ['--witnesses']}
  test(name, find_program('maintenance.py'), args: args,
    env: {'PLEIAD': pleiad.full_path(), 'PYTHONDONTWRITEBYTECODE': '1'},
    depends: [pleiad, pleiad_agent, simd, vaultd_sim, registryd], suite: ['e2e'], protocol: 'tap', timeout: 240)
endforeach
