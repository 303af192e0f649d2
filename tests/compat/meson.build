# What the releases stored and offered still works; docs/FORMATS.md names their commits. A test that uses released.py
# takes `compat_env` and `compat_depends`.
compat_preload = shared_library('compat_preload', 'preload.c', c_args: ['-U_GNU_SOURCE', '-D_DEFAULT_SOURCE'],
  override_options: ['b_sanitize=none'])
compat_env = {'PLEIAD': pleiad.full_path(), 'COMPAT_PRELOAD': compat_preload.full_path(), 'PYTHONDONTWRITEBYTECODE': '1'}
compat_depends = [pleiad, simd, vaultd_sim, registryd, compat_preload]
foreach name, commits : {'stored': ['49fe2ed', '5eb86461'], 'typed': ['c95443a', '5eb86461']}
  foreach commit : commits
    test('compat_' + name + '_' + commit, simulated,
      args: [files(name + '.py'), commit], env: compat_env,
      depends: compat_depends, suite: 'e2e', protocol: 'tap', timeout: 240)
  endforeach
endforeach
foreach kind, commit : {'owner': 'bbe2c74c', 'team': 'bbe2c74c', 'full': '05ffe1e8'}
  test('compat_' + kind + '_' + commit, simulated,
    args: [files('deployments.py'), commit, kind], env: compat_env,
    depends: compat_depends + [pleiad_agent, pleiad_secret], suite: ['e2e', 'plain'], protocol: 'tap', timeout: 240)
endforeach
foreach commit : ['b91f6dae', '3709ba69']
  test('compat_reference_' + commit, find_program('deployments.py'), args: [commit, 'reference'], env: compat_env,
    depends: compat_depends + [pleiad_agent, pleiad_secret], suite: ['e2e', 'plain'], protocol: 'tap', timeout: 240)
endforeach
test('compat_agent_files', simulated, args: files('agent_files.py'), env: compat_env, depends: compat_depends + [pleiad_agent],
  suite: 'e2e', protocol: 'tap', timeout: 240)
test('compat_pkcs11_attributes', simulated, args: files('pkcs11_attributes.py'), env: compat_env,
  depends: compat_depends + [pleiad_agent], suite: 'e2e', protocol: 'tap', timeout: 240)
test('compat_copies', simulated, args: files('copies.py'), env: compat_env, depends: compat_depends, suite: ['e2e', 'plain'],
  protocol: 'tap', timeout: 240)
test('compat_co_owners', simulated, args: files('co_owners.py'), env: compat_env, depends: compat_depends,
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 240)
test('compat_survivors', simulated, args: files('survivors.py'), env: compat_env, depends: compat_depends,
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 240)
test('compat_custodians', simulated, args: files('custodians.py'), env: compat_env, depends: compat_depends + [pleiad_secret],
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 240)
test('compat_annex', simulated, args: files('annex.py'), env: compat_env, depends: compat_depends + [pleiad_secret],
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 240)
test('compat_holds', simulated, args: files('holds.py'), env: compat_env, depends: compat_depends + [pleiad_agent],
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 240)
test('compat_backup_ledger', simulated, args: files('backup_ledger.py'), env: compat_env, depends: compat_depends,
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 240)
test('compat_archive', simulated, args: files('archive.py'), env: compat_env, depends: compat_depends + [pleiad_agent],
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 240)
foreach commit : ['bbe2c74c', 'b91f6dae', '52b3173b']
  test('compat_restore_' + commit, simulated, args: [files('restore.py'), commit], env: compat_env,
    depends: compat_depends + [pleiad_secret], suite: ['e2e', 'plain'], protocol: 'tap', timeout: 240)
endforeach
test('compat_waiting', simulated, args: files('waiting_requests.py'), env: compat_env, depends: compat_depends,
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 240)
test('compat_build_lists', simulated, args: files('build_lists.py'), env: compat_env, depends: compat_depends,
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 240)
test('compat_logins', simulated, args: files('logins.py'), env: compat_env, depends: compat_depends + [pleiad_agent],
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 240)
test('compat_roles', simulated, args: files('roles.py'), env: compat_env, depends: compat_depends + [pleiad_agent],
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 240)
test('compat_supplements', simulated, args: files('supplements.py'), env: compat_env, depends: compat_depends,
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 240)
test('compat_records', simulated, args: files('records.py'), env: compat_env, depends: compat_depends, suite: ['e2e', 'plain'],
  protocol: 'tap', timeout: 240)
test('compat_kv', simulated, args: files('secrets_by_path.py'), env: compat_env, depends: compat_depends + [pleiad_agent],
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 240)
test('compat_kv_new', simulated, args: [files('secrets_by_path.py'), '--new'], env: compat_env,
  depends: compat_depends + [pleiad_agent], suite: ['e2e', 'plain'], protocol: 'tap', timeout: 240)
test('compat_from_vault', simulated, args: files('from_vault.py'), env: compat_env, depends: compat_depends + [pleiad_agent],
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 240)
test('compat_backup', simulated, args: files('backup.py'), env: compat_env, depends: compat_depends + [pleiad_secret],
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 240)
test('compat_backup_index', find_program('backup_index.py'), env: compat_env, depends: compat_depends + [pleiad_secret],
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 240)
test('compat_backup_pins', find_program('backup_pins.py'), env: compat_env, depends: compat_depends + [pleiad_secret],
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 240)
foreach commit : ['bbe2c74c', 'b02bb76a']
  test('compat_shares_' + commit, find_program('shares.py'), args: commit, env: compat_env,
    depends: compat_depends + [pleiad_secret], suite: ['e2e', 'plain'], protocol: 'tap', timeout: 240)
endforeach
test('compat_receipts', simulated, args: files('receipts.py'), env: compat_env, depends: compat_depends, suite: ['e2e', 'plain'],
  protocol: 'tap', timeout: 240)
test('compat_collateral', simulated, args: files('collateral.py'), env: compat_env, depends: compat_depends,
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 240)
test('compat_history', find_program('history.py'), env: compat_env, depends: compat_depends, suite: 'e2e',
  protocol: 'tap', timeout: 240)
test('compat_rsa', simulated, args: files('rsa_keys.py'), env: compat_env, depends: compat_depends, suite: 'e2e',
  protocol: 'tap', timeout: 240)
test('compat_threshold', simulated, args: files('threshold_keys.py'), env: compat_env, depends: compat_depends,
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 240)
test('compat_threshold_epochs', simulated, args: files('threshold_epochs.py'), env: compat_env, depends: compat_depends,
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 240)
test('compat_threshold_backup', find_program('threshold_backup.py'), env: compat_env,
  depends: compat_depends + [pleiad_secret], suite: ['e2e', 'plain'], protocol: 'tap', timeout: 240)
test('compat_threshold_team', simulated, args: files('threshold_team.py'), env: compat_env, depends: compat_depends,
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 240)
test('compat_frozen_ceremonies', simulated, args: files('frozen_ceremonies.py'), env: compat_env, depends: compat_depends,
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 240)
test('compat_other_files', simulated, args: files('other_files.py'), depends: compat_depends + [pleiad_secret, locksmithd, witnessd],
  env: compat_env + {'LOCKSMITHD': locksmithd.full_path(), 'WITNESSD': witnessd.full_path()},
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 240)
test('compat_post_quantum', simulated, args: files('post_quantum_keys.py'), env: compat_env, depends: compat_depends,
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 240)
test('compat_post_quantum_both', find_program('post_quantum_keys.py'), args: '--both', env: compat_env,
  depends: compat_depends, suite: ['e2e', 'plain'], protocol: 'tap', timeout: 600)
test('compat_unfinished', simulated, args: files('unfinished.py'), env: compat_env, depends: compat_depends, suite: 'e2e',
  protocol: 'tap', timeout: 240)
test('compat_small_files', find_program('small_files.py'), env: compat_env + {'AGE_PLUGIN': age_plugin.full_path()},
  depends: compat_depends + [pleiad_agent, age_plugin], suite: ['e2e', 'plain'], protocol: 'tap', timeout: 240)
test('compat_threshold_attestations', find_program('threshold_attestations.py'), env: compat_env,
  depends: [pleiad, compat_preload], suite: 'e2e', protocol: 'tap', timeout: 60)
test('compat_vault_list', simulated, args: files('vault_list.py'), env: compat_env, depends: compat_depends,
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 240)
test('compat_loss_report', find_program('loss_report.py'), env: compat_env, depends: pleiad, suite: ['e2e', 'plain'],
  protocol: 'tap', timeout: 60)
test('compat_replies', find_program('replies.py'), env: compat_env, depends: [pleiad, pleiad_secret],
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 60)
test('compat_luks_token', find_program('luks_token.py'), env: compat_env, depends: pleiad, suite: ['e2e', 'plain'],
  protocol: 'tap', timeout: 60)
test('compat_rebuild', find_program('rebuild.py'), env: compat_env, depends: compat_depends, suite: ['e2e'],
  protocol: 'tap', timeout: 240)
test('compat_interface', find_program('interface.py'), args: meson.project_build_root(),
  depends: [pleiad, simd, vaultd, vaultd_sim, registryd, witnessd, libpleiad, libpleiad_sim, locksmithd, keymakerd,
            locksmith_oneshot, pkcs11_module, luks_plugin], suite: 'e2e',
  protocol: 'tap', timeout: 120)

signed_text = executable('signed_text', 'signed_text.c', include_directories: test_inc, link_with: core_libs,
  dependencies: crypto_deps)
signed_policies = []
foreach name : ['minimal', 'all-conditions', 'bare-bearer', 'strict-counter', 'guards-with-approvals', 'profiles',
                'self-approval', 'expires']
  signed_policies += files('../policy/snapshots' / name + '.json')
endforeach
foreach name : ['full', 'disk-released', 'disk-sealed', 'disk-quota', 'disk-audited', 'disk-two-of-three-owners',
                'backup-step-up']
  signed_policies += files('49fe2ed/policies' / name + '.json')
endforeach
test('compat_signed_text', signed_text, suite: 'policy', protocol: 'tap',
  args: ['e34a5ce06665a4f5fa7051025e5bcbf5bf48a29057846ca525f181ae73a38f09', signed_policies])
if get_option('console')
  test('compat_console', simulated, args: files('console.py'), env: compat_env, depends: compat_depends + [pleiad_console],
    suite: ['e2e', 'plain'], protocol: 'tap', timeout: 240)
  test('compat_console_builds', simulated, args: files('console_builds.py'), env: compat_env,
    depends: compat_depends + [pleiad_console], suite: ['e2e', 'plain'], protocol: 'tap', timeout: 240)
endif
test('compat_unlock', find_program('unlock.py'), env: compat_env, depends: compat_depends + [pleiad_secret], suite: ['e2e', 'plain'],
  protocol: 'tap', timeout: 240)
test('compat_generations', simulated, args: files('generations.py'), env: compat_env, depends: compat_depends, suite: ['e2e', 'plain'],
  protocol: 'tap', timeout: 240)
test('compat_data_owners', simulated, args: [files('data_owners.py')] + (get_option('console') ? ['--console'] : []),
  env: compat_env, depends: compat_depends + (get_option('console') ? [pleiad_console] : []), suite: ['e2e', 'plain'],
  protocol: 'tap', timeout: 240)
foreach name, commit : {'compat_applications': '9f9f70f5', 'compat_retirement': '15b55c0f'}
  test(name, simulated, args: [files('applications.py'), commit], env: compat_env, depends: compat_depends,
    suite: ['e2e', 'plain'], protocol: 'tap', timeout: 240)
endforeach
test('compat_pins', simulated, args: files('pins.py'), env: compat_env, depends: compat_depends, suite: ['e2e', 'plain'],
  protocol: 'tap', timeout: 240)
test('compat_enrolment', executable('compat_enrolment', 'enrolment.c', c_args: test_args, include_directories: test_inc,
  link_with: [lib_vendor_tests, lib_test] + core_libs, dependencies: [fixture_dep] + crypto_deps), suite: 'kat',
  protocol: 'tap')
test('compat_position', executable('compat_position', 'position.c', c_args: test_args, include_directories: test_inc,
  link_with: [lib_test] + core_libs, dependencies: client_sim_dep), suite: 'kat', protocol: 'tap')
test('compat_image', find_program('image_disks.py'), depends: [pleiad, vaultd, image_init, enrold, compat_preload],
  env: compat_env + {'INIT': image_init.full_path(), 'ENROLD': enrold.full_path(), 'VAULTD': vaultd.full_path()},
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 120)
