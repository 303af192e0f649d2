# Unlocking at boot. long.sh, in the release tier, boots a guest.
test('boot_unlock', find_program('unlock.py'), env: e2e_env,
  depends: [pleiad, pleiad_console, simd, vaultd_sim, registryd], suite: ['e2e', 'plain'], protocol: 'tap', timeout: 180)
test('boot_predict', find_program('predict.py'), depends: pleiad, suite: 'e2e', protocol: 'tap', timeout: 120,
  env: tee_env)
test('boot_root', find_program('root.py'), env: e2e_env, depends: pleiad, suite: 'e2e', protocol: 'tap', timeout: 120)
test('boot_recorded', find_program('recorded.py'), depends: pleiad, suite: 'e2e', protocol: 'tap', timeout: 120,
  env: tee_env)
