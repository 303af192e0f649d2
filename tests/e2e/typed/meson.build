# Typed keys through the SDK and the command line, against real vaults on loopback.
typed_programs = [pleiad, simd, vaultd_sim, registryd]
test('typed_commands', simulated, args: ['bash', files('commands.sh')],
  env: e2e_env + {'EXAMPLE_SIGN': example_sign.full_path()}, depends: typed_programs + [example_sign],
  suite: ['e2e'], protocol: 'tap', timeout: 180)
test('typed_policy', simulated, args: ['bash', files('policy.sh')], env: e2e_env, depends: typed_programs,
  suite: 'e2e', protocol: 'tap', timeout: 180)
test_sdk = executable('test_sdk', 'test_sdk.c', c_args: test_args, include_directories: test_inc,
  dependencies: client_sim_dep, link_with: [lib_test] + core_libs)
test('typed_sdk', simulated, args: ['bash', files('sdk.sh')], env: e2e_env + {'SDK_TEST': test_sdk.full_path()},
  depends: typed_programs + [test_sdk], suite: ['e2e', 'threads'], protocol: 'tap', timeout: 180)
