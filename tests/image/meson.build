# The vault image. long.sh, in the long tier, builds and boots it.
test('image_desk', find_program('desk.py'), depends: [pleiad, vaultd, image_init, enrold],
  env: tee_env + {'INIT': image_init.full_path(), 'ENROLD': enrold.full_path(),
                  'PYTHONPATH': tee_env['PYTHONPATH'] + ':' + meson.project_source_root() / 'tests/tee'},
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 120)
