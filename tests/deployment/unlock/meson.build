# Updates in place, with the real programs.
unlock_env = custody_env + {'VAULTD_SIM': vaultd_sim.full_path(), 'SIMD': simd.full_path()}
foreach name, how : {'peers': ['peers.py', [], []], 'peers_long': ['peers.py', ['--long'], []],
                     'closing': ['closing.py', [], []], 'consent': ['consent.py', [], ['plain']]}
  test('unlock_' + name, name == 'consent' ? simulated : unsimulated, args: [files(how[0]), how[1]], env: unlock_env,
    suite: ['e2e'] + how[2], depends: typed_programs + [pleiad_agent], protocol: 'tap', timeout: 600)
endforeach
invented_root = executable('invented_root', 'invented_root.c', include_directories: test_inc,
  link_with: core_libs, dependencies: crypto_deps + [platform_dep])
test('unlock_invented', simulated, args: files('invented.py'),
  env: unlock_env + {'INVENTED_ROOT': invented_root.full_path()}, suite: ['e2e', 'plain'],
  depends: typed_programs + [invented_root], protocol: 'tap', timeout: 600)
foreach name, how : {'year': [['simulator', '5', '1'], []],
                     'deployment_guide': [['hosts'] + (full_size ? ['200', '12'] : ['40', '3']), ['manual']]}
  test(name, find_program('year.py'), args: how[0], env: unlock_env + {'VAULTD': vaultd.full_path()},
    suite: ['e2e', 'plain'] + how[1],
    depends: typed_programs + [pleiad_agent, pleiad_secret, vaultd], protocol: 'tap', timeout: 3600)
endforeach
test('tpm_authority', find_program('authority.py'), env: unlock_env + {'VAULTD': vaultd.full_path()},
  suite: ['e2e', 'plain'], depends: typed_programs + [pleiad_agent, vaultd], protocol: 'tap', timeout: 900)
