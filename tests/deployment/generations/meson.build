# Changes of administrators, with the real programs.
generation_preloads = [shared_module('generation_fault', 'fault.c', override_options: ['b_sanitize=none']),
                       compat_preload]
preload_paths = []
foreach library : generation_preloads
  preload_paths += library.full_path()
endforeach
generations_env = reference_env + {'PRELOADS': ':'.join(preload_paths), 'SOURCE_ROOT': meson.project_source_root()}
foreach script, scenarios : {
  'changes.py': ['warnings', 'absence', 'witnessed_time', 'expired_collateral', 'ceremony', 'load'],
  'crashes.py': ['power_cut', 'power_cuts', 'kills', 'kills_and_updates', 'full_disk'],
  'old_roots.py': ['old_disks', 'wrong_disk', 'unaccepted_root'],
}
  foreach name : scenarios
    test('generations_' + name, simulated, args: [files(script), name], env: generations_env, protocol: 'tap',
      timeout: 900, depends: reference_programs + generation_preloads,
      suite: ['e2e', 'plain'])
  endforeach
endforeach
test('private_rounds', simulated, args: [files('private_rounds.py'), 'pages', 'old_disk', 'damaged_tree'],
  env: generations_env, protocol: 'tap', timeout: 900, depends: reference_programs + generation_preloads,
  suite: ['e2e', 'plain'])
test('generations_paired', executable('test_paired', 'test_paired.c', c_args: test_args, include_directories: test_inc,
  objects: lib_vaultd.extract_objects('paired.c', 'countersign.c'), link_with: [lib_test] + core_libs,
  dependencies: crypto_deps + [threads]), suite: 'unit', protocol: 'tap')
