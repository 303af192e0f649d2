# Scripts that run the built commands; TAP, see lib.sh. Suite `story`: those of many steps. ci/meson.py says what the
# suites `long` and `sweep` mean.
bash = find_program('bash')
e2e_env = {'PLEIAD': pleiad.full_path()}
test('cli', bash, args: files('cli.sh'), env: e2e_env, depends: pleiad, suite: ['e2e', 'manual'], protocol: 'tap')
test('removed_commands', find_program('removed_commands.py'), env: e2e_env, depends: pleiad, suite: ['e2e', 'manual'],
  protocol: 'tap')
test('share_cli', bash, args: files('share.sh'), env: e2e_env, depends: pleiad, suite: 'e2e', protocol: 'tap')
test('folder_parents', bash, args: files('parents.sh'), env: e2e_env, depends: pleiad, suite: ['e2e', 'plain'],
  protocol: 'tap')
test('collateral_cli', simulated, args: [files('collateral.py'), meson.project_source_root() / '..' / 'shared'],
  env: e2e_env, depends: [pleiad, simd, vaultd_sim, registryd], suite: 'e2e', protocol: 'tap', timeout: 120)
test('attest_cli', find_program('attest.py'), args: meson.project_source_root() / '..' / 'shared',
  env: e2e_env, depends: pleiad, suite: 'e2e', protocol: 'tap', timeout: 120)
test('messages', simulated, args: ['bash', files('messages.sh')], env: e2e_env, depends: [pleiad, simd, vaultd_sim, registryd],
  suite: 'e2e', protocol: 'tap', timeout: 120, priority: 1)
foreach name, script : {'approval_files': 'approval.sh', 'dev': 'dev.sh', 'examples': 'examples.sh', 'key_cli': 'key.sh',
                        'owner': 'owner.sh'}
  test(name, name == 'dev' ? unsimulated : simulated, args: ['bash', files(script)], env: e2e_env,
    depends: [pleiad, simd, vaultd_sim, registryd], suite: 'e2e', protocol: 'tap', timeout: 120)
endforeach
# Priority has what waits most, for vaults that are silent, begin first and the others run beside it.
test('luks', simulated, args: [files('luks.py'), full_size ? ['all'] : []],
  env: e2e_env + {'LIBPLEIAD': libpleiad.full_path()},
  depends: [pleiad, simd, vaultd_sim, registryd, libpleiad], suite: ['e2e'], protocol: 'tap', timeout: full_size ? 1800 : 240,
  priority: 1)
story_suites = {'own': ['story'], 'policy_set': ['story', 'plain'], 'profile': ['story']}
foreach name, script : {'own': 'own.sh', 'policy_set': 'policy.sh', 'profile': 'profile.sh'}
  test(name, simulated, args: ['bash', files(script)], env: e2e_env, depends: [pleiad, simd, vaultd_sim, registryd],
    suite: story_suites[name], protocol: 'tap', timeout: 180, priority: 1)
endforeach
# A real vault under load from a caller that is not ours.
client_kit = executable('client_kit', 'client_kit.c', include_directories: root_inc,
  link_with: core_libs + [lib_platform], dependencies: crypto_deps)
vaultd_env = {'PLEIAD': pleiad.full_path(), 'SIMD': simd.full_path(), 'VAULTD': vaultd_sim.full_path(),
              'KIT': client_kit.full_path()}
test('decides', simulated, args: files('decides.py'), depends: [pleiad, simd, vaultd_sim, client_kit], env: vaultd_env,
  suite: 'story', protocol: 'tap', timeout: 120)
test('vaultd', find_program('vaultd.py'), depends: [pleiad, simd, vaultd_sim, client_kit], env: vaultd_env,
  suite: ['e2e', 'threads'], protocol: 'tap', timeout: 120)
test('log', simulated, args: files('../ledger/live.py'), depends: [pleiad, simd, vaultd_sim, client_kit],
  env: vaultd_env, suite: ['e2e'], protocol: 'tap', timeout: 180)
foreach name : ['history', 'hostile', 'tokens']
  test(name, simulated, args: files(name + '.py'), depends: [pleiad, simd, vaultd_sim, registryd, client_kit],
    env: e2e_env + {'KIT': client_kit.full_path(), 'SOURCE': meson.project_source_root()},
    suite: 'story', protocol: 'tap', timeout: 120)
endforeach
test('liar', find_program('liar.py'), args: full_size ? ['--all'] : [],
  depends: [pleiad, simd, vaultd_sim, vaultd_lying, registryd, client_kit],
  env: e2e_env + {'KIT': client_kit.full_path(), 'LYING': vaultd_lying.full_path(), 'SOURCE': meson.project_source_root(),
                  'SEED': '1', 'SAMPLE': '24'},
  suite: ['story'], protocol: 'tap', timeout: full_size ? 3600 : 240, priority: 1)
test('units', bash, args: [files('units.sh'), meson.project_source_root() / 'packaging/systemd',
  vaultd, registryd, witnessd], suite: 'e2e', protocol: 'tap')
test('audit_cli', find_program('../ledger/audit_cli.py'), depends: [pleiad, make_log, serve_log],
  args: [make_log.full_path(), serve_log.full_path(), pleiad.full_path()], suite: 'e2e', protocol: 'tap', timeout: 120)
test('clocks', simulated, args: files('clocks.py'),
  env: vaultd_env + {'VAULTD': vaultd_clock.full_path(),
  'WITNESSD': witnessd_clock.full_path(), 'SERVE_LOG': serve_log.full_path()},
  depends: [pleiad, simd, vaultd_clock, client_kit, witnessd_clock], suite: 'story', protocol: 'tap', timeout: 180)
test('astray', simulated, args: files('astray.py'),
  env: vaultd_env + {'VAULTD': vaultd_clock.full_path(),
  'WITNESSD': witnessd_clock.full_path(), 'SERVE_LOG': serve_log.full_path()},
  depends: [pleiad, simd, vaultd_clock, client_kit, witnessd_clock, serve_log], suite: ['story'],
  protocol: 'tap', timeout: 180)
test('away', simulated, args: files('away.py'), env: vaultd_env + {'VAULTD': vaultd_clock.full_path()},
  depends: [pleiad, simd, vaultd_clock, client_kit], suite: ['story'], protocol: 'tap', timeout: 180)
test('put_away', simulated, args: files('put_away.py'), env: vaultd_env + {'VAULTD': vaultd_clock.full_path()},
  depends: [pleiad, simd, vaultd_clock, client_kit], suite: ['story'], protocol: 'tap', timeout: 180)
test('packing', simulated, args: files('packing.py'), env: vaultd_env + {'VAULTD': vaultd_clock.full_path()},
  depends: [pleiad, simd, vaultd_clock, client_kit], suite: ['e2e'], protocol: 'tap', timeout: 180)
test('witnesses', simulated, args: files('witnesses.py'),
  env: vaultd_env + {'WITNESSD': witnessd.full_path(),
  'SERVE_LOG': serve_log.full_path()}, depends: [pleiad, simd, vaultd_sim, client_kit, witnessd, serve_log],
  suite: ['story'], protocol: 'tap', timeout: 180, priority: 1)
test('tiles', find_program('tiles.py'), env: vaultd_env + {'VAULTD': vaultd_clock.full_path(),
  'WITNESSD': witnessd.full_path(), 'SERVE_LOG': serve_log.full_path()},
  depends: [pleiad, simd, vaultd_clock, client_kit, witnessd], suite: ['story'], protocol: 'tap', timeout: 120)
test('succession', simulated, args: files('succession.py'), env: vaultd_env,
  depends: [pleiad, simd, vaultd_sim, client_kit], suite: ['story'], protocol: 'tap', timeout: 180)
test('tamper', simulated, args: files('tamper.py'), env: vaultd_env, depends: [pleiad, simd, vaultd_sim, client_kit],
  suite: ['story'], protocol: 'tap', timeout: 360)
test('backup', simulated, args: files('backup.py'), env: vaultd_env, depends: [pleiad, simd, vaultd_sim, client_kit],
  suite: ['story'], protocol: 'tap', timeout: 180)
test('each_other', simulated, args: files('each_other.py'), env: vaultd_env,
  depends: [pleiad, simd, vaultd_sim, client_kit], suite: ['story'], protocol: 'tap', timeout: 180)
# Each depth has a test of its own, so that they can run side by side.
foreach part : ['100', '120', '300', '1000', 'guards']
  test('deep_folder_' + part, unsimulated, args: [files('deep_folder.py'), part],
    env: reference_env + {'MODULE': pkcs11_module.full_path(), 'LOCKSMITHD': locksmithd.full_path(), 'SIMD': simd.full_path()},
    depends: reference_programs + [pkcs11_module, locksmithd], suite: ['e2e', 'plain'], protocol: 'tap', timeout: 600)
endforeach
test('dev_folders', simulated, args: files('dev_folders.py'), env: reference_env, depends: reference_programs,
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 300)
subdir('typed')
subdir('replicas')
subdir('import')
subdir('identity')
subdir('upgrade')
subdir('constellation')
subdir('disks')
subdir('lifecycle')
test('policy_new', simulated, args: ['bash', files('policy_new.sh')], env: e2e_env,
  depends: [pleiad, simd, vaultd_sim, registryd], suite: 'e2e', protocol: 'tap', timeout: 120)
