# The key types of core/key and the primitives under them.
foreach name, suites : {'types': ['unit'], 'vectors': ['kat'], 'residue': ['unit', 'plain']}
  test('keytypes_' + name, executable('keytypes_' + name, 'test_' + name + '.c', c_args: test_args,
    include_directories: test_inc, link_with: [lib_test] + core_libs, dependencies: crypto_deps + [jansson]),
    suite: suites, protocol: 'tap', timeout: 120)
endforeach

if get_option('ct_check')
  keytypes_wraps = []
  foreach function : ['secp256k1_ecdsa_sign', 'secp256k1_keypair_create', 'secp256k1_schnorrsig_sign_custom',
                      'EVP_CipherFinal_ex', 'crypto_scalarmult']
    keytypes_wraps += '-Wl,--wrap=' + function
  endforeach
  test('ct_keytypes', executable('ct_keytypes', 'test_ct.c', c_args: optimised_args, include_directories: test_inc,
    link_with: core_libs, dependencies: crypto_deps, objects: lib_test.extract_objects('test.c'),
    link_args: keytypes_wraps), suite: 'ct', protocol: 'tap', timeout: 120)
endif
