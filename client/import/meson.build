# Importing keys and attesting them: include/pleiad/import.h. Of p11-kit only its header is used.
client_sources += files('attestation.c', 'import.c', 'jwk.c', 'material.c', 'offline.c', 'openssh.c', 'openssh_cipher.c', 'pkix.c', 'rsa.c',
  'text.c', 'token.c', 'token_uri.c', 'token_wrap.c')
pkcs11_header = dependency('p11-kit-1', include_type: 'system').partial_dependency(compile_args: true,
  includes: true)
# libssh is loaded on use.
libssh_header = dependency('libssh').partial_dependency(compile_args: true, includes: true)
