# The locksmith against real gpg, an independent sender and simulated hardware; see holders.py.
test('locksmith_vectors', executable('test_locksmith_vectors', 'test_vectors.c', c_args: test_args,
  include_directories: test_inc, link_with: lib_test, dependencies: locksmith_dep), suite: 'kat', protocol: 'tap')
test('locksmith_decisions', executable('test_locksmith_decisions', 'test_decisions.c', c_args: test_args,
  include_directories: test_inc, link_with: [lib_test, lib_daemon, lib_trust], dependencies: locksmith_dep,
  link_args: ['-Wl,--wrap=pl_pgp_issuer', '-Wl,--wrap=pl_pgp_verify_detached', '-Wl,--wrap=pl_pgp_dearmor',
              '-Wl,--wrap=pl_clock_wall']), protocol: 'tap')
foreach name, suites : {'unlock': ['e2e'], 'delivery': ['e2e'], 'guards': ['e2e'], 'foreign': ['e2e'],
                        'keymaker': ['e2e'], 'residue': ['e2e', 'plain']}
  test('locksmith_' + name, name in ['foreign', 'residue'] ? unsimulated : simulated, args: files(name + '.py'),
    env: {'BUILD': meson.project_build_root(), 'PYTHONDONTWRITEBYTECODE': '1'},
    depends: [pleiad, pleiad_secret, simd, locksmithd, keymakerd, locksmith_oneshot], suite: suites, protocol: 'tap',
    timeout: 240)
endforeach
