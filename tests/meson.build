# To optimise a test takes five times as long as to compile it, and longer than most run. Some need it: `optimised_args`.
optimised_args = ['-DPL_SOURCE_ROOT="' + meson.project_source_root() + '"']
test_args = optimised_args + ['-O0', '-U_FORTIFY_SOURCE']
# The runner, see test.h, and what tests share: each is linked with what it uses of it.
lib_test = static_library('pl_test', 'test.c', 'fixture/authenticator.c', 'fixture/rows_evidence.c', 'fixture/scene.c',
  'fuzz/any_signature.c', 'kat/vectors.c', 'registry/wire.c', 'simd/sim_test.c', 'unit/api_sample.c', 'unit/entry_world.c',
  'unit/grown_tree.c', 'unit/h2_pair.c', 'unit/tls_pair.c', 'unit/vault_world.c', c_args: optimised_args,
  include_directories: test_inc)
# Suite `sweep`: what tries every call, byte or size. gcc's build runs it in each check, the sanitizers' in the long tier.
subdir('unit')
subdir('kat')
subdir('vendors')
subdir('fault')
subdir('fuzz')
subdir('ledger')
subdir('policy')
subdir('passkey')
subdir('oidc')
subdir('ct')
subdir('fixture')
subdir('simd')
subdir('lying')
subdir('clock')
subdir('compat')
subdir('e2e')
subdir('interop')
subdir('client')
subdir('siege')
subdir('keytypes')
subdir('agent')
subdir('custody')
subdir('team')
subdir('kv')
subdir('unlock')
subdir('records')
subdir('console')
subdir('pkcs11')
subdir('locksmith')
subdir('custodians')
subdir('registry')
subdir('sim')
subdir('tee')
subdir('packaging')
subdir('boot')
