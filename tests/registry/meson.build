# pleiad-registryd as a process; and with vaults on simulated hardware.
registry_test_args = {'c_args': test_args, 'include_directories': test_inc}
test_registryd = executable('test_registryd', 'test_registryd.c',
  kwargs: registry_test_args, link_with: [lib_test] + core_libs,
  dependencies: crypto_deps + [net_dep, platform_dep, fixture_dep])
test('registryd', test_registryd, suite: 'registry', protocol: 'tap', depends: registryd,
  env: {'PLEIAD_REGISTRYD': registryd.full_path()})
# The same daemon with a record of all that it is given: see record.c.
registryd_recorded = executable('pleiad-registryd-recorded', '../../daemons/registryd/main.c',
  'record.c', include_directories: root_inc, link_with: registryd_libs,
  dependencies: registryd_deps,
  link_args: ['-Wl,--wrap=pl_tls_read', '-Wl,--wrap=pl_h2_header', '-Wl,--wrap=pl_h2_data'])
test_constellation = executable('test_constellation', 'test_constellation.c', kwargs: registry_test_args,
  link_with: [lib_test, lib_trust] + core_libs,
  dependencies: crypto_deps + [net_dep, platform_dep, sim_dep])
test('registry_constellation', test_constellation, suite: 'registry', protocol: 'tap',
  timeout: 120, depends: [pleiad, simd, simd_app, vaultd_sim, registryd_recorded],
  env: simd_env + {'PLEIAD_REGISTRYD': registryd_recorded.full_path(),
                   'PLEIAD_VAULTD_SIM': vaultd_sim.full_path()})
# What clients make of registries, honest and hostile, over the same daemon with a record.
test('registry_clients', find_program('clients.py'), suite: ['registry'], protocol: 'tap', timeout: 120,
  depends: [pleiad, simd, vaultd_sim, client_kit, registryd, registryd_recorded, example_vaults],
  env: {'PLEIAD': pleiad.full_path(), 'EXAMPLE_VAULTS': example_vaults.full_path(), 'SIMD': simd.full_path(), 'KIT': client_kit.full_path(),
        'RECORDED': registryd_recorded.full_path(),
        'EXAMPLES': meson.project_source_root() / 'examples'})
# The store in etcd. Filling a machine's quota of withdrawn vaults takes a thousand commits.
foreach name, suites : {'etcd_store': ['registry', 'promise'], 'etcd_failover': ['registry']}
  test(name, find_program('with_etcd.py'), suite: suites, protocol: 'tap', timeout: 240,
    args: executable('test_' + name, 'test_' + name + '.c', kwargs: registry_test_args,
      link_with: [lib_test] + registryd_libs, dependencies: registryd_deps + [fixture_dep]),
    depends: registryd, env: {'PLEIAD_REGISTRYD': registryd.full_path(),
                              'ETCD_FIXTURE': meson.project_source_root() / 'tests/compat/0.1.0/etcd.json'})
endforeach
