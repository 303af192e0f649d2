# A vault as a process, killed, lied to, flooded, searched; see siege.py. Memory and speed are a vault's own
# only without sanitizers. ci/suites.tsv has all at full size.
if get_option('b_sanitize') == 'none'
  # What must not be found in memory: memory.py.
  siege_search = executable('siege_search', 'search.c', c_args: '-O2') # it reads gigabytes
  vaultd_telling = executable('pleiad-vaultd-telling', ['telling.c', 'tell.c'], include_directories: root_inc,
    link_whole: lib_vaultd, link_with: vaultd_libs, dependencies: vaultd_deps + [tee_sim_dep],
    link_args: ['-Wl,--wrap=pl_tee_seal_key', '-Wl,--wrap=pl_vault_keys', '-Wl,--wrap=pl_process_harden'])
  client_telling = executable('client_telling', ['telling_app.c', 'tell.c', '../client/probe.c'],
    include_directories: test_inc, dependencies: client_sim_dep, link_with: core_libs,
    link_args: ['-Wl,--wrap=pl_share_combine', '-Wl,--wrap=pl_share_split'])
  # A disk that fails: faults.py.
  vaultd_faulty = executable('pleiad-vaultd-faulty', 'faulty.c', include_directories: root_inc,
    link_whole: lib_vaultd, link_with: vaultd_libs, dependencies: vaultd_deps + [tee_sim_dep],
    link_args: ['-Wl,--wrap=pread64', '-Wl,--wrap=pwrite64', '-Wl,--wrap=openat64', '-Wl,--wrap=fdatasync',
                '-Wl,--wrap=renameat', '-Wl,--wrap=ftruncate64'])
  # Every bit that could be flipped: damage.py.
  vaultd_bent = executable('pleiad-vaultd-bent', 'bent.c', include_directories: root_inc,
    link_whole: lib_vaultd, link_with: vaultd_libs, dependencies: vaultd_deps + [tee_sim_dep],
    link_args: ['-Wl,--wrap=pl_store_open', '-Wl,--wrap=pl_store_root_load'])
  siege_env = client_env + {'KIT': client_kit.full_path(), 'SEARCH': siege_search.full_path(),
                            'TELLING': vaultd_telling.full_path(),
                            'FAULTY': vaultd_faulty.full_path(),
                            'TELLING_APP': client_telling.full_path(),
                            'WITNESSD': witnessd.full_path(), 'SERVE_LOG': serve_log.full_path()}
  foreach name, words : {'kill': [], 'memory': full_size ? ['10000', '10000', '10000'] : [], 'full': []}
    test('siege_' + name, python, args: [files(name + '.py'), words], env: siege_env, suite: 'siege', protocol: 'tap',
      timeout: full_size ? 1800 : 300, priority: 1,
      depends: [client_probe, client_kit, pleiad, simd, vaultd_sim, siege_search, vaultd_telling,
                       vaultd_faulty, client_telling, witnessd, serve_log])
  endforeach
  test('siege_displacement', simulated, args: [python.full_path(), files('displacement.py')], env: siege_env,
    suite: 'siege', protocol: 'tap', timeout: 300, depends: [client_probe, client_kit, pleiad, simd, vaultd_sim])
endif
