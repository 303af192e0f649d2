# Results, parsing and key encodings.
client_sources += files('behalf.c', 'bind.c', 'extras.c', 'file.c', 'folder.c', 'foreign.c', 'jwk.c', 'material.c',
  'openssh.c', 'openssh_cipher.c', 'parse.c', 'openpgp.c', 'pkix.c', 'recent.c', 'result.c', 'rsa.c', 'ssh.c', 'text.c',
  'vault_id.c', 'whole_item.c', 'progress.c', 'workers.c')
# libssh is loaded on use.
libssh_header = dependency('libssh').partial_dependency(compile_args: true, includes: true)
