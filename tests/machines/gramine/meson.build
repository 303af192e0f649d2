# Enclaves under the real gramine-direct. Without it on PATH, the tests are skipped.
quoting_host = executable('quoting_host', 'quoting_host.c', include_directories: root_inc, dependencies: tee_sim_dep)
production_library = declare_dependency(link_with: libpleiad, include_directories: '../../../include')
enclave_signer = executable('signer', 'signer.c', dependencies: production_library)
enclave_shop = executable('shop', '../../../examples/shop.c', c_args: '-DSHOP_VERSION="1"',
  dependencies: production_library)
foreach name : ['enclave', 'team']
  test('gramine_' + name, find_program(name + '.py'),
    env: {'PLEIAD': pleiad.full_path(), 'QUOTING_HOST': quoting_host.full_path(),
          'SIGNER': enclave_signer.full_path(), 'SHOP': enclave_shop.full_path()},
    depends: [pleiad, simd, vaultd, vaultd_sim, quoting_host, enclave_signer, enclave_shop],
    suite: ['plain', 'gramine'], protocol: 'tap', timeout: 900)
endforeach
