# Parcels that an administrator keeps, or delivers without a record.
foreach name : ['kept_moved', 'prepared_rounds_revoked', 'changes_overtaken', 'unrecorded', 'outages']
  test('parcels_' + name, simulated, args: [files('parcels.py'), name], env: reference_env,
    depends: reference_programs, suite: ['e2e', 'plain'], protocol: 'tap',
    timeout: 600)
endforeach
