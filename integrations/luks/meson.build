# The LUKS2 calls of libpleiad. libcryptsetup and zlib are loaded at run time, so only their headers are used.
luks_headers = [
  dependency('libcryptsetup', version: '>=2.5').partial_dependency(compile_args: true, includes: true),
  dependency('zlib').partial_dependency(compile_args: true, includes: true)]
lib_luks = static_library('pl_luks', 'bind.c', 'disk.c', 'keyslot.c', 'libraries.c', 'luks.c', 'open.c', 'token.c',
  'unbind.c', 'volume.c', include_directories: root_inc, dependencies: luks_headers)
