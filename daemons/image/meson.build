# The programs that packaging/build-image puts into the vault image beside pleiad-vaultd.
image_libs = [lib_daemon, lib_trust] + core_libs
image_init = executable('pleiad-init', 'clock.c', 'configure.c', 'dhcp.c', 'disks.c', 'init.c', 'machine.c', 'network.c',
  'provider.c', 'relay.c', 'settings.c', 'spawn.c', 'system.c', 'volumes.c',
  include_directories: root_inc, link_with: image_libs, dependencies: crypto_deps + [platform_dep, threads])
image_fetch = executable('pleiad-fetch', 'helpers/fetch.c', 'helpers/response.c', include_directories: root_inc,
  link_with: core_libs, dependencies: crypto_deps + [platform_dep])
image_lease = executable('pleiad-lease', 'helpers/lease.c', 'helpers/lease_main.c', include_directories: root_inc,
  link_with: core_libs, dependencies: crypto_deps + [platform_dep])
enrold = executable('pleiad-enrold', 'enrold.c', include_directories: root_inc, link_with: image_libs,
  dependencies: crypto_deps + [net_dep, tee_hardware_dep, platform_dep, threads])
