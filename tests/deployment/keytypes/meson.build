# The key types of core/key and the primitives under them.
foreach name, suites : {'types': ['unit'], 'vectors': ['kat'], 'rsa_pkcs1': ['kat'], 'residue': ['unit', 'plain']}
  exe = executable('keytypes_' + name, 'test_' + name + '.c', c_args: test_args,
    include_directories: test_inc, link_with: [lib_test] + core_libs, dependencies: crypto_deps + [jansson])
  test('keytypes_' + name, exe, suite: suites, protocol: 'tap', timeout: 120)
  post_quantum_units += exe
endforeach

if get_option('ct_check')
  keytypes_wraps = []
  foreach function : ['secp256k1_ecdsa_sign', 'secp256k1_keypair_create', 'secp256k1_schnorrsig_sign_custom',
                      'EVP_CipherFinal_ex', 'crypto_scalarmult', 'BN_bin2bn']
    keytypes_wraps += '-Wl,--wrap=' + function
  endforeach
  test('ct_keytypes', executable('ct_keytypes', 'test_ct.c', c_args: optimised_args, include_directories: test_inc,
    link_with: core_libs, dependencies: crypto_deps, objects: lib_test.extract_objects('test.c'),
    link_args: keytypes_wraps), suite: 'ct', protocol: 'tap', timeout: 120)
endif

# Through the API of a running vault, with the HTTP/2 client of tests/siege.
keytypes_env = client_env + {'KIT': client_kit.full_path()}
keytypes_programs = [client_kit, pleiad, simd, vaultd_sim]
test('keytypes_known_answers', simulated, args: ['python3', files('known_answers.py')], env: keytypes_env,
  depends: keytypes_programs, suite: 'kat', protocol: 'tap', timeout: 300)
if is_variable('siege_search')
  test('keytypes_no_key_in_clear', python, args: files('no_key_in_clear.py'), depends: keytypes_programs + [siege_search],
    env: keytypes_env + {'SEARCH': siege_search.full_path()}, suite: ['e2e', 'plain'], protocol: 'tap', timeout: 300)
endif

# With other people's programs, which cannot load a sanitized PKCS#11 module.
keytypes_with_programs = {
  'env': {'PLEIAD': pleiad.full_path(), 'MODULE': pkcs11_module.full_path(), 'PYTHONDONTWRITEBYTECODE': '1',
          'AGE_PLUGIN': age_plugin.full_path()},
  'depends': [pleiad, pleiad_agent, simd, vaultd_sim, registryd, pkcs11_module, age_plugin],
  'protocol': 'tap', 'timeout': 600}
test('keytypes_programs', simulated, args: [files('programs.py'), 'p384', 'rsa2048'], suite: ['e2e', 'plain'],
  kwargs: keytypes_with_programs)
test('keytypes_large_rsa', simulated, args: [files('programs.py'), 'rsa3072', 'rsa4096'],
  suite: ['e2e', 'plain'], kwargs: keytypes_with_programs)
test('keytypes_generation', simulated, args: files('generation.py'), suite: ['e2e'],
  kwargs: keytypes_with_programs)
test('keytypes_formats', simulated, args: files('formats.py'), suite: ['e2e'], kwargs: keytypes_with_programs)
test('keytypes_agreement', find_program('agreement.py'), suite: ['e2e', 'plain'], kwargs: keytypes_with_programs)
test('keytypes_openpgp', find_program('openpgp.py'), suite: 'e2e', kwargs: keytypes_with_programs)
test('keytypes_post_quantum', find_program('post_quantum.py'), args: post_quantum_units, suite: ['e2e', 'plain'],
  kwargs: keytypes_with_programs)
