# Services and installation. long.sh, in the release tier, builds and installs the packages.
test('services', find_program('services.py'), depends: [pleiad, simd, vaultd_sim, registryd, witnessd],
  env: tee_env + {'VAULTD': vaultd_sim.full_path(), 'SIMD': simd.full_path(),
                  'REGISTRYD': registryd.full_path(), 'WITNESSD': witnessd.full_path()},
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 240)
test('hold', find_program('hold.py'), suite: ['e2e', 'plain'], protocol: 'tap',
  env: tee_env)
test('other_systems', find_program('other_systems.sh'), suite: ['e2e', 'plain'], protocol: 'tap', timeout: 120)
# It is here because it needs the programs of ../tee.
test('hosts_units', find_program('../../deployment/hosts/units.py'), env: custody_env + {'VAULTD': vaultd.full_path()},
  args: [pleiad_doubled.full_path(), vaultd_doubled.full_path()], suite: ['e2e', 'plain'],
  depends: [pleiad, pleiad_doubled, simd, vaultd, vaultd_doubled], protocol: 'tap', timeout: 300)
