# Requests that wait in the team's records.
request_records = executable('request_records', 'request_records.c', kwargs: records_args)
foreach name : ['scripts', 'two_commands', 'three', 'requesters_turn',
    'overtaken', 'several', 'put_back', 'later_suspension', 'application', 'tampering', 'full', 'expiry', 'maintainer', 'void_roster',
    'update', 'retired', 'moved', 'destructions',
    'unattended', 'interrupted']
  test('approving_' + name, simulated, args: [files('approving.py'), name], env: reference_env,
    depends: reference_programs + [request_records], suite: ['e2e', 'plain'], protocol: 'tap', timeout: 900)
endforeach
foreach name : ['states', 'keys', 'roster', 'uses']
  test('asking_' + name, simulated, args: [files('commands.py'), name], env: reference_env,
    depends: reference_programs, suite: ['e2e', 'plain'], protocol: 'tap', timeout: 600)
endforeach
foreach name : ['repeating', 'waits', 'outage', 'webhook']
  test('uses_' + name, simulated, args: [files('uses.py'), name], env: reference_env,
    depends: reference_programs + [request_records], suite: ['e2e', 'plain'], protocol: 'tap', timeout: 600)
endforeach
test('pasted', simulated, args: [files('pasted.py')],
  env: reference_env + {'ANY_NAME': pleiad_any_name.full_path()}, depends: reference_programs + [pleiad_any_name],
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 300)

# Secrets that the quorum gives to an application.
descriptor_records = executable('descriptor_records', 'descriptor_records.c', kwargs: records_args)
foreach name : ['giving', 'refusals', 'planting', 'replacing',
    'outage', 'losses', 'altered', 'mixed', 'overtaken',
    'policies', 'taken_over', 'liar', 'restricted']
  test('given_' + name, simulated, args: [files('giving.py'), name],
    env: reference_env + {'LYING_VAULT': vaultd_lying.full_path()},
    depends: reference_programs + [descriptor_records, vaultd_lying],
    suite: ['e2e', 'plain'], protocol: 'tap', timeout: 900)
endforeach

foreach name : ['keys', 'rosters', 'choices']
  test('later_' + name, simulated, args: [files('later_restrictions.py'), name], env: reference_env,
    depends: reference_programs, suite: ['e2e', 'plain'], protocol: 'tap', timeout: 900)
endforeach
foreach name : ['suspension', 'maintainer', 'removal', 'enrolment']
  test('refusals_' + name, simulated, args: [files('refusals.py'), name], env: reference_env,
    depends: reference_programs + [request_records], suite: ['e2e', 'plain'], protocol: 'tap', timeout: 300)
endforeach
test('request_rules', executable('test_request_rules', 'test_folders.c', 'test_gifts.c', 'test_grants.c',
  'test_items.c', 'test_peers.c', c_args: test_args + ['-Wno-unused', '-Wno-unused-parameter'],
  include_directories: test_inc, dependencies: client_sim_dep, link_with: [lib_test] + core_libs), protocol: 'tap')
