# name: further dependencies. Each is tests/unit/test_<name>.c with the runner.
unit_tests = {
  'base': [],
  'initializers': [],
  'attest': [],
  'crypto': [],
  'ledger': [],
  'tree': [],
  'note': [],
  'witness': [],
  'json': [],
  'key': [],
  'config': [],
  'policy': [],
  'conditions': [],
  'tee_profiles': [],
  'team_policy': [],
  'transfer_policy': [],
  'data_owner': [],
  'jwt': [],
  'statement': [],
  'tee': [tee_dep],
  'tee_hardware': [tee_hardware_dep],
  'platform': [platform_dep],
  'swap': [platform_dep],
  'input': [platform_dep],
  'shamir': [jansson],
  'share': [],
  'h2': [net_dep],
  'h2_hostile': [net_dep],
  'tls': [net_dep],
  'tls_dear': [net_dep],
  'tls_identity': [net_dep],
  'net': [net_dep, platform_dep],
  'net_rate': [net_dep, platform_dep],
  'channel': [net_dep, fixture_dep],
  'webauthn': [],
  'passkey': [],
  'vault': [],
  'approval': [client_sim_dep],
  'params': [],
  'typed': [],
  'transfer': [],
  'vault_state': [],
  'vault_backup': [],
  'holdings': [],
  'policy_voucher': [],
  'courier': [],
  'vault_change': [],
  'owners': [],
  'explain': [],
  'vault_quota': [],
  'counter': [],
  'denial': [],
  'causes': [client_sim_dep],
  'verdict': [client_sim_dep],
  'acceptance': [client_sim_dep],
  'attempts': [client_sim_dep],
  'change': [],
  'vault_config': [],
  'release': [],
  'staged': [],
  'strangers': [],
  'bearer': [],
}
if get_option('b_sanitize') == 'none' and get_option('optimization') != '0'
  unit_tests += {'residue': []}
endif
post_quantum_units = [] # keytypes/post_quantum.py runs them again with OpenSSL 3.5
foreach name, deps : unit_tests
  exe = executable('test_' + name, 'test_' + name + '.c', c_args: name == 'residue' ? optimised_args : test_args,
    include_directories: test_inc, link_with: [lib_test, lib_client] + core_libs,
    dependencies: deps + crypto_deps,
    link_args: name == 'net' ? ['-Wl,--wrap=getaddrinfo'] : [])
  suites = {'initializers': ['unit', 'plain'], 'net': ['unit', 'threads'], 'tree': 'sweep', 'transfer': ['unit', 'sweep']}
  test(name, exe, suite: suites.get(name, 'unit'), protocol: 'tap')
  post_quantum_units += name == 'transfer' ? [exe] : []
endforeach
api = executable('test_api', 'test_api.c', c_args: test_args,
  include_directories: test_inc, link_with: [lib_test, lib_client] + core_libs, dependencies: crypto_deps)
test('api', api, suite: 'unit', protocol: 'tap')
test('routes', executable('test_routes', 'test_routes.c', c_args: test_args, include_directories: test_inc,
  link_with: [lib_test] + vaultd_libs, dependencies: vaultd_deps + [tee_hardware_dep],
  link_args: '-Wl,--wrap=pl_conn_user'), suite: ['unit', 'plain'], protocol: 'tap')
api_docs = executable('api_docs', 'api_docs.c',
  include_directories: test_inc, link_with: [lib_test] + core_libs, dependencies: crypto_deps)
policy_docs = executable('policy_docs', 'policy_docs.c',
  include_directories: test_inc, link_with: core_libs, dependencies: crypto_deps)
docs_args = [files('docs_current.sh'), api_docs, policy_docs, pleiad, meson.project_source_root() / 'docs']
test('api_docs', find_program('sh'), args: docs_args, suite: ['unit', 'manual', 'plain'], protocol: 'tap')
run_target('docs', command: ['sh'] + docs_args + ['write'])
test('nfc_table', find_program('check_nfc.py'), suite: 'unit', protocol: 'tap',
  args: meson.project_source_root() / 'core/base/json_jcs.c')
entry = executable('test_entry', 'test_entry.c', c_args: test_args,
  include_directories: test_inc, link_with: [lib_test] + core_libs, dependencies: crypto_deps + [fixture_dep])
test('entry', entry, suite: 'unit', protocol: 'tap')
registry = executable('test_registry', 'test_registry.c', c_args: test_args,
  include_directories: test_inc, link_with: [lib_test] + registryd_libs, dependencies: registryd_deps)
test('registry', registry, suite: 'unit', protocol: 'tap')
fido2 = executable('test_fido2', 'test_fido2.c', '../../tools/fido2.c', '../../tools/approval/fido2_library.c',
  '../../tools/prompt.c', c_args: test_args, include_directories: test_inc,
  link_with: [lib_test] + core_libs + [lib_platform], dependencies: crypto_deps + [libfido2],
  link_args: '-Wl,--wrap=fido_dev_open,--wrap=fido_dev_get_assert,--wrap=tool_prompt')
test('fido2', fido2, suite: 'unit', protocol: 'tap')
test('advice', find_program('advice.py'), suite: 'unit', protocol: 'tap',
  args: meson.project_source_root())
test('argument_order', find_program('argument_order.py'), suite: ['unit', 'plain'], protocol: 'tap')
foreach name : ['check_changed', 'check_resume', 'check_tidy', 'check_turns']
  test(name, find_program(name + '.py'), env: {'PYTHONDONTWRITEBYTECODE': '1'}, suite: 'plain', protocol: 'tap',
    timeout: 120)
endforeach
test('layer_rows', find_program('layer_rows.py'), suite: ['unit', 'plain', 'manual'], protocol: 'tap')
test('review_rules', find_program('review_rules.py'), args: meson.project_build_root(), suite: ['unit', 'plain', 'manual'],
  protocol: 'tap')
subdir('rules')
test('guarantees', find_program('guarantees.py'), args: meson.project_build_root(), suite: ['unit', 'plain', 'manual'],
  protocol: 'tap')
