# The private keys of people and jobs: include/private/signer.h.
client_sources += files('any_key.c', 'chain.c', 'create.c', 'file.c', 'key.c', 'public.c', 'ssh_agent.c', 'token.c',
  'token_key.c', 'token_uri.c', 'token_wrap.c')
# Of p11-kit only its header is used.
pkcs11_header = dependency('p11-kit-1', include_type: 'system').partial_dependency(compile_args: true,
  includes: true)
