# The hardware back ends: against doubles of their devices, under a filter that answers as Gramine
# does, and on real TPM software (swtpm).
device_wraps = []
foreach call : ['access', 'close', 'faccessat', 'ioctl', 'mkdir', 'open64', 'read', 'rmdir', 'statfs64', 'write']
  device_wraps += '-Wl,--wrap=' + call
endforeach
lib_devices = static_library('pl_devices', 'devices.c', include_directories: test_inc)
test_backends = executable('test_backends', 'test_backends.c', c_args: test_args,
  include_directories: test_inc, link_with: [lib_test, lib_devices], dependencies: tee_hardware_dep,
  link_args: device_wraps)
test('tee_backends', test_backends, suite: 'unit', protocol: 'tap')

vaultd_doubled = executable('pleiad-vaultd-doubled', 'choose_device.c', include_directories: test_inc,
  link_whole: lib_vaultd, link_with: vaultd_libs + [lib_devices],
  dependencies: vaultd_deps + [tee_hardware_dep], link_args: device_wraps)
pleiad_doubled = executable('pleiad-doubled', 'choose_device.c', include_directories: test_inc,
  objects: pleiad.extract_all_objects(recursive: false), link_with: core_libs + [lib_platform, lib_devices],
  dependencies: tool_deps, link_args: device_wraps)
tee_env = {'PLEIAD': pleiad.full_path(), 'VAULTD': vaultd.full_path()}
test('tee_vault_start', find_program('vault_start.py'),
  env: tee_env + {'VAULTD': vaultd_doubled.full_path(), 'INVENTED_ROOT': invented_root.full_path()},
  depends: [pleiad, vaultd_doubled, invented_root],
  suite: ['e2e', 'plain', 'promise'], protocol: 'tap', timeout: 120)
test('tee_tpm', find_program('tpm.py'), env: tee_env, depends: [pleiad, vaultd],
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 240)
test('tee_container', find_program('container.py'), env: tee_env, depends: pleiad,
  suite: ['plain'], protocol: 'tap', timeout: 240)
test('tee_launcher', find_program('launcher.py'), env: tee_env + {'PLEIAD': pleiad_doubled.full_path()},
  depends: pleiad_doubled, suite: ['e2e', 'plain'], protocol: 'tap')
test('tee_simulated_container', find_program('simulated_container.py'), env: reference_env,
  depends: reference_programs, suite: ['plain'], protocol: 'tap', timeout: 120)
test('tee_predict', find_program('predict.py'), env: tee_env, depends: pleiad, suite: 'e2e', protocol: 'tap')
test('tee_manifest', find_program('manifest.py'), env: tee_env, depends: vaultd,
  suite: ['e2e', 'plain', 'manual'], protocol: 'tap')

test('tee_library_os', executable('test_library_os', 'test_library_os.c', c_args: test_args,
  include_directories: test_inc, link_with: [lib_test, lib_daemon, lib_trust] + core_libs,
  dependencies: crypto_deps + [platform_dep, threads],
  link_args: '-Wl,--wrap=flock,--wrap=link,--wrap=prctl,--wrap=renameat2,--wrap=rename'),
  suite: 'unit', protocol: 'tap')

if host_machine.cpu_family() == 'x86_64'
  gramine_host = executable('gramine_host', 'gramine_host.c', 'gramine_files.c', include_directories: root_inc,
    dependencies: tee_sim_dep)
  test('tee_gramine', find_program('gramine.py'),
    env: tee_env + {'SIMD': simd.full_path(), 'GRAMINE_HOST': gramine_host.full_path()},
    depends: [pleiad, pleiad_agent, simd, vaultd, gramine_host], suite: ['e2e', 'plain'], protocol: 'tap',
    timeout: 240)
  gramine_probe = executable('gramine_probe', 'gramine_probe.c')
  test('tee_gramine_answers', find_program('gramine_answers.py'),
    env: {'GRAMINE_HOST': gramine_host.full_path(), 'GRAMINE_PROBE': gramine_probe.full_path()},
    depends: [gramine_host, gramine_probe], suite: ['e2e', 'plain', 'gramine'], protocol: 'tap')
  test('tee_gramine_library', find_program('gramine_library.py'),
    env: reference_env + {'GRAMINE_HOST': gramine_host.full_path(), 'LIBRARY': libpleiad_sim.full_path()},
    depends: reference_programs + [gramine_host, libpleiad_sim], suite: ['e2e', 'plain'], protocol: 'tap', timeout: 120)
  test('tee_gramine_threads', find_program('gramine_threads.py'),
    env: reference_env + {'LIBRARY': libpleiad_sim.full_path()}, depends: reference_programs + [libpleiad_sim],
    suite: ['e2e', 'plain'], protocol: 'tap', timeout: 240)
endif
