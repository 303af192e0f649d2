# The vault image. long.sh, in the release tier, builds and boots it.
test('image_helpers', find_program('helpers.py'), depends: [image_fetch, image_lease],
  env: tee_env + {'FETCH': image_fetch.full_path(), 'LEASE': image_lease.full_path()}, suite: 'e2e', protocol: 'tap')
test('image_prediction', find_program('prediction.py'), depends: pleiad,
  env: tee_env,
  suite: 'e2e', protocol: 'tap')
test('image_desk', find_program('desk.py'), depends: [pleiad, vaultd, image_init, enrold],
  env: tee_env + {'INIT': image_init.full_path(), 'ENROLD': enrold.full_path()},
  suite: ['e2e', 'plain', 'manual'], protocol: 'tap', timeout: 120)
foreach name : ['enrolment', 'three_clouds']
  test('image_' + name, find_program(name + '.py'), depends: [pleiad, vaultd, enrold],
    env: tee_env + {'ENROLD': enrold.full_path()},
    suite: ['e2e'] + (name == 'three_clouds' ? ['manual'] : []), protocol: 'tap', timeout: 900)
endforeach
test('opentofu_update', find_program('../opentofu/update.py'), env: tee_env, suite: ['e2e', 'plain'], protocol: 'tap')
test('image_disks', executable('test_image_disks', 'test_disks.c', '../../../daemons/image/disks.c',
  '../../../daemons/image/system.c', c_args: test_args, include_directories: test_inc,
  link_args: '-Wl,--wrap=mount,--wrap=umount', link_with: [lib_test] + image_libs,
  dependencies: crypto_deps + [platform_dep, threads]), suite: ['unit', 'plain'], protocol: 'tap')
