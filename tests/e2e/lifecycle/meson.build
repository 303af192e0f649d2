# The SDK's lifecycle, and the example of one key for each user, against real vaults on loopback.
test_admin = executable('test_admin', 'test_admin.c', c_args: test_args, include_directories: test_inc,
  dependencies: client_sim_dep, link_with: [lib_test] + core_libs)
test('lifecycle', simulated, args: ['bash', files('lifecycle.sh')],
  env: e2e_env + {'SDK_TEST': test_admin.full_path(), 'NOTES_V1': example_notes_v1.full_path(),
                  'NOTES_V2': example_notes_v2.full_path(), 'CONSENT': example_consent.full_path()},
  depends: [pleiad, simd, vaultd_sim, registryd, test_admin, example_notes_v1, example_notes_v2,
            example_consent], suite: 'e2e', protocol: 'tap', timeout: 180)
