# Threshold P-256 at vaults in memory. tests/fuzz defines lib_relay and lib_ecdsa_attempt.
foreach name, sources : {'guards': ['attacks.c', 'ceremonies.c', 'signatures.c', 'tickets.c'], 'largest': ['largest.c']}
  test('ecdsa_' + name, executable('ecdsa_' + name, sources, c_args: test_args, include_directories: test_inc,
    link_with: [lib_ecdsa_attempt, lib_relay, lib_test] + core_libs, link_args: '-Wl,--wrap=pl_random_public',
    dependencies: crypto_deps), suite: ['threshold', name == 'largest' ? 'plain' : 'sweep'], protocol: 'tap', timeout: 240)
endforeach
test('ecdsa_layouts', find_program('layouts.py'), suite: 'threshold', protocol: 'tap',
  args: executable('ecdsa_print_ceremonies', 'print_ceremonies.c', c_args: test_args, include_directories: test_inc,
    link_with: [lib_relay, lib_test] + core_libs, link_args: '-Wl,--wrap=pl_has_post_quantum', dependencies: crypto_deps))
test('threshold_dropping_guards', executable('threshold_dropping', '../guards/dropping.c', c_args: test_args,
  include_directories: test_inc, link_with: [lib_relay, lib_test] + core_libs, dependencies: crypto_deps),
  suite: ['threshold', 'plain'], protocol: 'tap', timeout: 600)
