# Constant time; see ct.h. Each is test_<name>.c with the runner, and means something only in builds
# with ct_check and under valgrind, which is how ci/ct.py runs them: memcheck reports what depends on
# a poisoned byte. Elsewhere they are skipped, and need no header of valgrind.
ct_link_args = {
  'base': [],
  'shamir': [],
  'locksmith': [],
  'export': ['-Wl,--wrap=pl_gcm_open'],
  'rsa_pkcs1': ['-Wl,--wrap=RSA_private_decrypt,--wrap=BN_bn2binpad'],
}
if get_option('debug') # It is slow, so only the builds of the suite ct-compilers run it; that of ./check has no `debug`.
  ct_link_args += {'threshold': [
    '-Wl,--wrap=crypto_scalarmult_ed25519_base_noclamp,--wrap=crypto_scalarmult_ed25519_noclamp',
    '-Wl,--wrap=crypto_core_ed25519_add,--wrap=crypto_core_ed25519_scalar_invert,--wrap=crypto_scalarmult',
    '-Wl,--wrap=crypto_aead_xchacha20poly1305_ietf_decrypt,--wrap=EVP_CipherUpdate,--wrap=EVP_CipherFinal_ex']}
  ct_link_args += {'rsa_parts': ['-Wl,--wrap=BN_bin2bn']}
endif
foreach name, link_args : ct_link_args
  if get_option('ct_check')
    exe = executable('ct_' + name, 'test_' + name + '.c', c_args: optimised_args,
      include_directories: test_inc, link_with: core_libs,
      dependencies: name == 'locksmith' ? locksmith_dep : crypto_deps,
      objects: lib_test.extract_objects('test.c', name == 'export' ? ['unit/vault_world.c'] : []),
      link_args: link_args)
    test('ct_' + name, exe, suite: 'ct', protocol: 'tap', timeout: 120)
  else
    test('ct_' + name, find_program('sh'), args: ['-c', 'exit 77'], suite: 'ct')
  endif
endforeach
# This one starts Valgrind itself, so it is not in the suite `ct`. The release tier and ct-compilers run it.
if get_option('ct_check')
  test('ct_ecdsa', find_program('trace_ecdsa.py'), suite: ['ct-traces', 'plain'], protocol: 'tap', timeout: 300,
    args: executable('ct_ecdsa', 'trace_ecdsa.c', c_args: optimised_args, include_directories: test_inc,
      link_with: [lib_threshold, lib_crypto, lib_base], dependencies: crypto_deps,
      link_args: ['-Wl,--wrap=pl_hmac,--wrap=BN_bin2bn,--wrap=BN_mask_bits,--wrap=pl_p256_point_base',
                  '-Wl,--wrap=pl_p256_point_sum_vartime,--wrap=pl_p256_point_mul_vartime']))
endif
