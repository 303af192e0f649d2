# Two executables of the same objects: pleiad-vaultd has no path, symbol or string of simulated
# hardware; pleiad-vaultd-sim links the table that names it.
vaultd_sources = ['advertise.c', 'archive.c', 'auditors.c', 'collateral.c', 'confirm.c', 'cosign.c', 'delivery.c', 'evidence.c', 'generator.c', 'heads.c', 'history.c', 'jobs.c', 'main.c', 'peers.c', 'public.c', 'restore.c', 'serve.c', 'start.c', 'storage.c', 'upkeep.c',
  'register.c', 'reload.c', 'survivor.c', 'team.c', 'answer.c', 'drills.c', 'locked.c', 'paired.c', 'parts.c', 'release.c', 'witness.c', 'work.c']
vaultd_sources += ['backup.c', 'openapi.c', 'restoring.c']
vaultd_sources += ['countersign.c', 'generation.c', 'health.c', 'holds.c', 'lines.c', 'logged_values.c', 'routes.c']
lib_vaultd = static_library('pl_vaultd', vaultd_sources, c_pch: pch / 'programs.h', include_directories: root_inc,
  dependencies: threads)
vaultd_deps = crypto_deps + [net_dep, store_dep, platform_dep, threads]
vaultd_libs = [lib_vaultd, lib_daemon, lib_trust] + core_libs
vaultd = executable('pleiad-vaultd', link_whole: lib_vaultd, link_with: vaultd_libs, link_args: '-Wl,--gc-sections',
  dependencies: vaultd_deps + [tee_hardware_dep], install: true,
  install_dir: get_option('sbindir'))
vaultd_sim = executable('pleiad-vaultd-sim', link_whole: lib_vaultd, link_with: vaultd_libs, link_args: '-Wl,--gc-sections',
  dependencies: vaultd_deps + [tee_sim_dep],
  install: get_option('simulator'), build_by_default: get_option('simulator'),
  install_dir: get_option('sbindir'))
