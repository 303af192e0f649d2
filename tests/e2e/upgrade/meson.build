test('hand_over', bash, args: files('hand_over.sh'),
  env: e2e_env + {'VAULTD_SIM': vaultd_sim.full_path()}, depends: typed_programs, suite: 'e2e',
  protocol: 'tap', timeout: 180)
