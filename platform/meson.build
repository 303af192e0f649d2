# Everything impure, one static library a folder; here the pieces that stand alone (platform.h).
subdir('input')
lib_platform = static_library('pl_platform', input_sources,
  'clock.c', 'cpu.c', 'entropy.c', 'failure.c', 'file.c', 'library.c', 'name.c', 'memory.c', 'process.c',
  'retry.c',
  include_directories: root_inc, link_with: lib_base)
platform_dep = declare_dependency(link_with: lib_platform)
subdir('tee')
subdir('sim')
subdir('store')
subdir('tls')
subdir('net')
subdir('trust')
subdir('tlog')
