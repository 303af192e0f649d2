# Known answers of others: each is tests/kat/test_<name>.c. Pleiad's own vectors are in vectors/. Published
# ones stand in ../shared/vectors; tests that need them say that they were skipped when they are not there.
kat_tests = {
  'claims': [fixture_dep],
  'one_byte': [],
  'ratls': [],
  'sgx': [],
  'sgx_json': [],
  'webauthn': [],
  'x509': [fixture_dep],
}
every_byte_env = full_size ? {'PL_EVERY_BYTE': '1'} : {}
foreach name, deps : kat_tests
  exe = executable('kat_' + name, 'test_' + name + '.c',
    c_args: test_args, include_directories: test_inc, link_with: [lib_test] + core_libs,
    dependencies: deps + crypto_deps)
  test('kat_' + name, exe, suite: 'kat', protocol: 'tap', timeout: full_size ? 1800 : 300, env: every_byte_env)
endforeach
