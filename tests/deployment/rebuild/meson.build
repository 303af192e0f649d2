# Vaults rebuild the lost shares of split secrets.
foreach script, scenarios : {
  'relay.py': ['dishonest', 'states', 'imitations', 'omitted'],
  'repairs.py': ['in_turn', 'unprepared', 'machines', 'moved', 'faulty_helper', 'faulty_parcel', 'faulty_counts'],
}
  foreach name : scenarios
    test('rebuild_' + name, simulated, args: [files(script), name], protocol: 'tap', timeout: 900,
      env: reference_env + {'LYING_VAULT': vaultd_lying.full_path()}, depends: reference_programs + [vaultd_lying],
      suite: ['e2e', 'plain'])
  endforeach
endforeach
foreach name, story : {'providers': [], 'providers_in_turn': ['in_turn'], 'providers_swap': ['swap']}
  test('rebuild_' + name, simulated, args: [files('providers.py'), story], env: reference_env,
    depends: reference_programs + [enrold], suite: ['e2e', 'plain'], protocol: 'tap', timeout: 600)
endforeach
foreach name : ['life', 'limits', 'readers']
  test('unlinkable_' + name, simulated, args: [files('unlinkable.py'), name], protocol: 'tap', timeout: 900,
    env: reference_env + {'WITNESS_VAULT': vaultd_witness.full_path()}, depends: reference_programs + [vaultd_witness],
    suite: ['e2e', 'plain'])
endforeach
