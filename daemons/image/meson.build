# The programs that packaging/build-image puts into the vault image beside pleiad-vaultd.
image_libs = [lib_daemon, lib_trust] + core_libs
image_init = executable('pleiad-init', 'clock.c', 'disks.c', 'init.c', 'network.c', 'relay.c', 'settings.c', 'system.c',
  include_directories: root_inc, link_with: image_libs, dependencies: crypto_deps + [platform_dep, threads])
enrold = executable('pleiad-enrold', 'enrold.c', include_directories: root_inc, link_with: image_libs,
  dependencies: crypto_deps + [net_dep, tee_hardware_dep, platform_dep, threads])
