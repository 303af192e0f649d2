# The PKCS#11 module through its interface and under Debian's programs; see run.py.
pkcs11_api = executable('test_pkcs11_api', 'api.c', include_directories: test_inc,
  c_args: test_args, objects: pkcs11_module.extract_all_objects(recursive: false),
  link_with: [lib_test, lib_key, lib_platform, lib_base],
  dependencies: [pkcs11_header, openssl, threads])
foreach part, suites : {'api': [], 'programs': ['plain'], 'java': ['plain'], 'provider': ['plain']}
  test('pkcs11_' + part, part == 'api' ? simulated : unsimulated, args: [files('run.py'), part],
    env: {'PLEIAD': pleiad.full_path(), 'MODULE': pkcs11_module.full_path(), 'API': pkcs11_api.full_path(),
          'MODULE_FILE': meson.project_build_root() / 'integrations/pkcs11/pleiad.module',
          'PYTHONDONTWRITEBYTECODE': '1'},
    depends: [pleiad, pleiad_agent, simd, vaultd_sim, registryd, pkcs11_module, pkcs11_api], suite: ['e2e'] + suites,
    protocol: 'tap', timeout: 240)
endforeach
# It includes a source of the module, and takes the rest from an archive.
pkcs11_archive = static_library('pkcs11_objects', objects: pkcs11_module.extract_all_objects(recursive: false))
test('pkcs11_derive', executable('test_pkcs11_derive', 'test_derive.c', include_directories: test_inc,
  c_args: test_args, link_with: [lib_test, pkcs11_archive, lib_key, lib_platform, lib_base],
  dependencies: [pkcs11_header, openssl, threads]), protocol: 'tap')
test('pkcs11_threshold', simulated, args: files('threshold.py'),
  env: reference_env + {'MODULE': pkcs11_module.full_path()}, depends: reference_programs + [pkcs11_module],
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 240)
pkcs11_env = reference_env + {'MODULE': pkcs11_module.full_path()}
foreach name : ['conformance', 'objects', 'padding', 'rotation']
  test('pkcs11_' + name, simulated, args: files(name + '.py'), env: pkcs11_env,
    depends: reference_programs + [pkcs11_module], suite: ['e2e', 'plain'], protocol: 'tap', timeout: 240)
endforeach
foreach group : ['java', 'nss', 'provider', 'system', 'tls']
  test('pkcs11_jobs_' + group, unsimulated, args: [files('jobs.py'), group], env: pkcs11_env,
    depends: reference_programs + [pkcs11_module], suite: ['e2e', 'plain'], protocol: 'tap', timeout: 600)
endforeach
