# The protocols of core/threshold, with every participant in one process.
lib_ceremony = static_library('pl_ceremony', 'ceremony.c', c_args: test_args, include_directories: test_inc)
foreach name : ['edwards', 'frost', 'agree', 'dkg', 'reshare', 'subkeys']
  exe = executable('threshold_' + name, 'test_' + name + '.c', c_args: test_args, include_directories: test_inc,
    link_with: [lib_ceremony, lib_test, lib_threshold, lib_crypto, lib_base], dependencies: crypto_deps + [jansson],
    link_args: name == 'edwards' ? ['-Wl,--wrap=crypto_scalarmult_ed25519_noclamp,--wrap=crypto_core_ed25519_is_valid_point'] : [])
  test('threshold_' + name, exe, suite: 'threshold', protocol: 'tap', timeout: 120)
endforeach
test('threshold_noble', find_program('noble.sh'), suite: ['threshold'], protocol: 'tap', timeout: 200,
  args: executable('threshold_print_shares', 'print_shares.c', c_args: test_args, include_directories: test_inc,
    link_with: [lib_ceremony, lib_test, lib_threshold, lib_crypto, lib_base], dependencies: crypto_deps))
test('threshold_rsa', executable('threshold_rsa', 'test_rsa.c', c_args: test_args, include_directories: test_inc,
  link_with: [lib_test, lib_threshold, lib_key, lib_crypto, lib_base], dependencies: crypto_deps),
  suite: 'threshold', protocol: 'tap', timeout: 120)
foreach name, long : {'rsa_keys': false, 'rsa_keys_long': true}
  test('threshold_' + name, simulated, args: [files('rsa_keys.py'), long ? ['--long'] : []], env: reference_env,
    depends: reference_programs, suite: 'e2e',
    protocol: 'tap', timeout: 600)
endforeach
# The programs, on a development constellation.
foreach name, run : {
  'custody': ['custody.py', [], []],
  'custody_long': ['custody.py', ['--long', full_size ? '120' : '24'], ['plain']],
  'policies': ['policies.py', [], []],
  'losses': ['loss_sequences.py', [], ['plain']],
  'kills': ['kills.py', [full_size ? '1' : '29', 'ed25519', 'p256', 'aes256_gcm'], ['plain']],
}
  test('threshold_' + name, name == 'custody_long' ? unsimulated : simulated, args: [files(run[0]), run[1]],
    env: custody_env, suite: ['e2e'] + run[2],
    depends: typed_programs + [pleiad_agent], protocol: 'tap', timeout: 1800)
endforeach
foreach name, args : {'threshold_epochs': [], 'threshold_epochs_long': ['--long'], 'threshold_last_version': ['--last']}
  test(name, name == 'threshold_epochs' ? simulated : unsimulated, args: [files('epochs.py'), args],
    env: reference_env, depends: reference_programs,
    suite: ['e2e', 'plain'],
    protocol: 'tap', timeout: 900)
endforeach
test('threshold_dropping', simulated, args: files('dropping.py'), env: reference_env, depends: reference_programs,
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 900)
test_lying = executable('threshold_lying', 'test_lying.c', c_args: test_args, include_directories: test_inc,
  dependencies: client_sim_dep, link_with: [lib_test] + core_libs)
test('threshold_lying', simulated, args: files('lying.sh'), depends: typed_programs + [test_lying, vaultd_lying],
  env: e2e_env + {'SDK_TEST': test_lying.full_path(), 'LYING': vaultd_lying.full_path()}, suite: 'e2e',
  protocol: 'tap', timeout: 180)
test('threshold_x25519', find_program('x25519.py'), env: custody_env + reference_env + keytypes_with_programs['env'],
  depends: reference_programs + [pkcs11_module, age_plugin], suite: ['e2e', 'plain'], protocol: 'tap', timeout: 600)
foreach part : ['uses', 'losses']
  test('threshold_p256_' + part, simulated, args: [files('p256.py'), part], env: custody_env + reference_env,
    depends: reference_programs, suite: ['e2e', 'plain'], protocol: 'tap', timeout: 600)
endforeach
foreach part, runner : {'each': simulated, 'programs': unsimulated}
  test('threshold_cheaters_' + part, runner, args: [files('cheaters.py'), part],
    env: reference_env + {'LYING': vaultd_lying.full_path(), 'MODULE': pkcs11_module.full_path()},
    depends: reference_programs + [vaultd_lying, pkcs11_module], suite: ['e2e', 'plain'], protocol: 'tap', timeout: 900)
endforeach
test('threshold_attestation', simulated, args: ['bash', files('attestation.sh')], env: e2e_env,
  depends: typed_programs, suite: 'e2e', protocol: 'tap', timeout: 240)
if get_option('console')
  test('threshold_health', simulated, args: files('health.py'), env: custody_env,
    depends: typed_programs + [pleiad_console], suite: ['e2e', 'plain'], protocol: 'tap', timeout: 240)
endif

# Vaults in memory, against a client that has broken one of them.
test('threshold_guards', executable('threshold_guards', 'guards/agreement.c', 'guards/ceremonies.c', 'guards/relay.c', 'guards/routes.c',
  'guards/epochs.c', 'guards/frozen.c', 'guards/generations.c', 'guards/policies.c', 'guards/rsa.c', 'guards/signing.c', 'guards/subkeys.c', 'guards/vaults.c',
  'guards/unsealing.c', c_args: test_args, include_directories: test_inc, link_args: '-Wl,--wrap=pl_gcm_open',
  link_with: [lib_ceremony, lib_test] + core_libs, dependencies: crypto_deps), suite: ['threshold', 'sweep'], protocol: 'tap', timeout: 120)
if is_variable('siege_search')
  foreach name, type : {'threshold_no_key_anywhere': 'ed25519', 'threshold_no_nonce_anywhere': 'p256'}
    test(name, find_program('no_key_anywhere.py'), args: type, suite: ['e2e', 'plain'], protocol: 'tap',
      env: {'PLEIAD': pleiad.full_path(), 'LYING': vaultd_lying.full_path(), 'SEARCH': siege_search.full_path(),
            'PYTHONDONTWRITEBYTECODE': '1'},
      depends: [pleiad, pleiad_agent, simd, vaultd_sim, registryd, vaultd_lying, siege_search], timeout: 300)
  endforeach
endif
test('threshold_faulty', simulated, args: files('faulty.py'), env: custody_env + {'LYING': vaultd_lying.full_path()},
  depends: typed_programs + [vaultd_lying], suite: 'e2e', protocol: 'tap', timeout: 240)
test('threshold_faulty_long', simulated, args: [files('faulty.py'), '--long'],
  env: custody_env + {'LYING': vaultd_lying.full_path()}, depends: typed_programs + [vaultd_lying, pleiad_agent],
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 240)
test('threshold_faulty_rsa', simulated, args: [files('faulty.py'), '--rsa'],
  env: custody_env + {'LYING': vaultd_lying.full_path()}, depends: typed_programs + [vaultd_lying],
  suite: ['e2e'], protocol: 'tap', timeout: 240)
test_busy = executable('threshold_busy', 'test_busy.c', c_args: test_args, include_directories: test_inc,
  dependencies: client_sim_dep, link_with: [lib_test] + core_libs, link_args: '-Wl,--wrap=pl_link_request')
test('threshold_busy', simulated, args: [files('busy.py'), test_busy], env: reference_env, depends: reference_programs,
  suite: 'e2e', protocol: 'tap', timeout: 240)
test('threshold_providers', simulated, args: files('providers.py'), env: reference_env,
  depends: reference_programs + [enrold], suite: ['e2e', 'plain'], protocol: 'tap', timeout: 600)
test('threshold_recipients', executable('threshold_recipients', 'test_recipients.c', c_args: test_args,
  include_directories: test_inc, dependencies: client_sim_dep, link_with: [lib_test] + core_libs), suite: 'threshold',
  protocol: 'tap')
