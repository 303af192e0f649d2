# The verifiers of SEV-SNP, Nitro and TPM evidence. With CHECK_FULL=1, the tests change every byte of every vector.
lib_vendor_tests = static_library('pl_vendor_tests', 'common.c', '../../../tools/attest/evidence_files.c',
  c_args: test_args, include_directories: test_inc)
foreach name : ['cloud', 'nitro', 'snp', 'tpm']
  exe = executable('kat_' + name, 'test_' + name + '.c', c_args: test_args,
    include_directories: test_inc, link_with: [lib_vendor_tests, lib_test] + core_libs,
    dependencies: [fixture_dep] + crypto_deps)
  test('kat_' + name, exe, suite: 'kat', protocol: 'tap', timeout: full_size ? 1800 : 300, env: every_byte_env)
endforeach
test('simulated_tees', simulated, args: files('simulated.py'), suite: ['e2e'], protocol: 'tap', timeout: 240,
  env: {'PLEIAD': pleiad.full_path(), 'VAULTD': vaultd_sim.full_path(), 'PYTHONDONTWRITEBYTECODE': '1'},
  depends: [pleiad, simd, vaultd_sim, registryd])
test('vendor_outage', simulated, args: files('outage.py'), suite: 'e2e', protocol: 'tap', timeout: 240,
  env: {'PLEIAD': pleiad.full_path(), 'PYTHONDONTWRITEBYTECODE': '1'}, depends: [pleiad, simd, vaultd_sim, registryd])
