# The vault image. long.sh, in the long tier, builds and boots it.
test('image_helpers', find_program('helpers.py'), depends: [image_fetch, image_lease],
  env: tee_env + {'FETCH': image_fetch.full_path(), 'LEASE': image_lease.full_path()}, suite: 'e2e', protocol: 'tap')
test('image_desk', find_program('desk.py'), depends: [pleiad, vaultd, image_init, enrold],
  env: tee_env + {'INIT': image_init.full_path(), 'ENROLD': enrold.full_path(),
                  'PYTHONPATH': tee_env['PYTHONPATH'] + ':' + meson.project_source_root() / 'tests/tee'},
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 120)
