# The store on a disk that fails (memdisk.h), and a small vault that keeps account (toy.h).
lib_toy = static_library('toy', 'memdisk.c', 'toy.c', c_args: optimised_args,
  include_directories: test_inc, dependencies: [store_dep])
toy_dep = declare_dependency(link_with: lib_toy, dependencies: [store_dep])
# The suite `threads` runs under ThreadSanitizer too.
fault_tests = {'log_damage': ['fault', 'sweep'], 'log_fault': ['sweep'], 'log_pack': ['sweep'],
  'log_generation': ['fault'], 'log_tree': ['sweep'], 'store': ['fault', 'threads']}
foreach name, suites : fault_tests
  exe = executable('test_' + name, 'test_' + name + '.c', c_args: test_args,
    include_directories: test_inc, link_with: lib_test, dependencies: [toy_dep] + crypto_deps)
  test(name, exe, suite: suites, protocol: 'tap', timeout: 300)
  if name == 'log_fault' # each error path once
    test('log_fault_once', exe, args: 'call_fails_once', suite: 'fault', protocol: 'tap', timeout: 120)
  endif
endforeach

# Calls that fail at the k-th time, by the linker (fault.h).
fault_wraps = ['malloc', 'calloc', 'realloc', 'strdup', 'free', 'getrandom', 'open64', 'read', 'write', 'fsync', 'fchmod',
  'mkdir', 'renameat2', 'mlock', 'mprotect', 'madvise', 'EVP_MD_fetch',
  'EVP_CIPHER_fetch', 'EVP_MD_CTX_new', 'EVP_CIPHER_CTX_new',
  'EC_GROUP_new_by_curve_name', 'SHA256_Init', 'SHA256_Update', 'SHA256_Final']
fault_link_args = []
foreach name : fault_wraps
  fault_link_args += '-Wl,--wrap=' + name
endforeach
exe = executable('test_fault', 'test_fault.c', 'fault.c', tool_parts, c_args: test_args,
  include_directories: test_inc, link_args: fault_link_args, link_with: [lib_test] + core_libs + [lib_platform],
  dependencies: crypto_deps)
test('fault', exe, suite: 'fault', protocol: 'tap', timeout: 120)

# The same under crypto, policies, evidence, TLS, HTTP/2, the vault, the client's files.
lib_wraps = [
  'EVP_DigestInit_ex2', 'EVP_DigestUpdate', 'EVP_DigestFinal_ex', 'EVP_CipherInit_ex2',
  'EVP_CipherUpdate', 'EVP_CipherFinal_ex', 'EVP_CIPHER_CTX_ctrl',
  'BN_secure_new', 'BN_CTX_secure_new', 'BN_dup', 'BN_bin2bn', 'BN_bn2binpad', 'BN_div',
  'EC_KEY_new', 'EC_KEY_set_group', 'EC_KEY_set_private_key', 'EC_KEY_oct2key', 'EC_POINT_new',
  'EC_POINT_mul', 'EC_POINT_point2oct', 'ECDSA_SIG_new', 'ECDSA_SIG_set0', 'ECDSA_do_sign',
  'ECDSA_do_verify', 'd2i_PUBKEY', 'EVP_DigestVerifyInit', 'EVP_DigestVerify',
  'crypto_sign_seed_keypair', 'crypto_sign_detached', 'crypto_sign_verify_detached', 'SSL_CTX_new',
  'SSL_new', 'BIO_meth_new', 'BIO_new', 'd2i_X509', 'i2d_X509', 'd2i_AutoPrivateKey',
  'SSL_CTX_use_certificate', 'SSL_CTX_use_PrivateKey', 'SSL_CTX_set_ciphersuites',
  'SSL_CTX_set_alpn_protos', 'SSL_set_ex_data', 'SSL_set_session', 'SSL_SESSION_new',
  'SSL_SESSION_dup', 'SSL_export_keying_material', 'nghttp2_option_new',
  'nghttp2_session_callbacks_new', 'nghttp2_session_server_new2', 'nghttp2_session_client_new2',
  'nghttp2_submit_settings', 'nghttp2_session_set_local_window_size', 'nghttp2_submit_response',
  'nghttp2_submit_request', 'nghttp2_submit_rst_stream', 'nghttp2_submit_goaway',
  'nghttp2_session_mem_recv', 'nghttp2_session_mem_send']
lib_link_args = []
foreach name : lib_wraps
  lib_link_args += '-Wl,--wrap=' + name
endforeach
exe = executable('test_fault_paths', 'test_fault_paths.c', 'fault.c', 'fault_libs.c', c_args: test_args,
  include_directories: test_inc, link_args: fault_link_args + lib_link_args,
  link_with: [lib_test] + core_libs, dependencies: crypto_deps + [fixture_dep, client_sim_dep])
test('fault_paths', exe, suite: 'fault', protocol: 'tap', timeout: 300)
