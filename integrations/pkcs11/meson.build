# The module remembers the agent's socket across C_Finalize and has fork handlers, so it is never unloaded.
pkcs11_dir = get_option('libdir') / 'pkcs11'
pkcs11_module = shared_library('pleiad-pkcs11', 'attributes.c', 'certificates.c', 'changes.c', 'connections.c', 'derive.c',
  'functions.c', 'generate.c', 'hash.c', 'import.c', 'module.c', 'objects.c', 'operations.c', 'public_rsa.c',
  'restrictions.c', 'rsa.c', 'session_objects.c', 'sessions.c', 'slots.c',
  name_prefix: '', include_directories: root_inc, link_with: [lib_key, lib_platform, lib_base],
  dependencies: [pkcs11_header, openssl, threads],
  link_depends: 'exports.map',
  link_args: ['-Wl,--version-script=' + meson.current_source_dir() / 'exports.map', '-Wl,-z,nodelete', '-Wl,-Bsymbolic'],
  install: true, install_dir: pkcs11_dir)
configure_file(input: 'pleiad.module.in', output: 'pleiad.module',
  configuration: {'MODULE': get_option('prefix') / pkcs11_dir / 'pleiad-pkcs11.so'},
  install_dir: get_option('datadir') / 'p11-kit/modules')
