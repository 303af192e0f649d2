# libcryptsetup looks for plugins only in its own LIBDIR/cryptsetup. The plugin keeps state, so it is never unloaded.
luks_plugin = shared_library('cryptsetup-token-pleiad', 'plugin.c', 'settings.c', include_directories: root_inc,
  link_with: [libpleiad, lib_platform], dependencies: [dependency('libcryptsetup'), threads], link_depends: 'exports.map',
  link_args: ['-Wl,--version-script=' + meson.current_source_dir() / 'exports.map', '-Wl,-z,nodelete'],
  install: true, install_dir: get_option('libdir') / 'cryptsetup')
install_man(meson.project_source_root() / 'docs/man/libcryptsetup-token-pleiad.8')
