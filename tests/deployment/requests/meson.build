# Requests that wait in the team's records.
request_records = executable('request_records', 'request_records.c', kwargs: records_args)
foreach name, suites : {'scripts': [], 'two_commands': ['long'], 'three': ['long'], 'requesters_turn': ['long'],
    'overtaken': ['long'], 'tampering': ['long'], 'full': ['long'], 'expiry': ['long'], 'maintainer': ['long'],
    'update': ['long'], 'retired': ['long'], 'moved': ['long'], 'destructions': ['long'],
    'unattended': ['long'], 'interrupted': ['release']}
  test('approving_' + name, simulated, args: [files('approving.py'), name], env: reference_env,
    depends: reference_programs + [request_records], suite: ['e2e', 'plain'] + suites, protocol: 'tap', timeout: 900)
endforeach

# Secrets that the quorum gives to an application.
descriptor_records = executable('descriptor_records', 'descriptor_records.c', kwargs: records_args)
foreach name, suites : {'giving': [], 'refusals': ['long'], 'planting': ['long'], 'replacing': ['long'],
    'outage': ['long'], 'losses': ['long'], 'altered': ['long'], 'mixed': ['long'], 'overtaken': ['long'],
    'policies': ['long'], 'taken_over': ['long'], 'liar': ['long']}
  test('given_' + name, simulated, args: [files('giving.py'), name],
    env: reference_env + {'LYING_VAULT': vaultd_lying.full_path()},
    depends: reference_programs + [descriptor_records, vaultd_lying],
    suite: ['e2e', 'plain'] + suites, protocol: 'tap', timeout: 900)
endforeach
