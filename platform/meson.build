# Everything impure, one static library a folder; here the pieces that stand alone (platform.h).
subdir('input')
# libcurl is loaded on use, so only its headers are needed.
libcurl_headers = dependency('libcurl').partial_dependency(compile_args: true, includes: true)
lib_platform = static_library('pl_platform', input_sources,
  'clock.c', 'cpu.c', 'entropy.c', 'failure.c', 'file.c', 'http.c', 'library.c', 'lock.c', 'name.c', 'memory.c',
  'metrics.c', 'process.c', 'replaceable.c', 'retry.c', 'short_path.c', 'stamp.c', 'swap.c', 'unix.c',
  include_directories: root_inc, dependencies: libcurl_headers, link_with: lib_base)
platform_dep = declare_dependency(link_with: lib_platform)
subdir('tee')
subdir('sim')
subdir('store')
subdir('tls')
subdir('net')
subdir('trust')
subdir('tlog')
