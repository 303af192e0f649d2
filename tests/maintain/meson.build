# The maintainer's rights, and its service.
foreach name, tier : {'rights': ['long'], 'service': ['long'], 'forged_records': ['long'],
                      'off_site': ['long', 'plain', 'manual'], 'dead_hosts': ['long', 'plain']}
  test('maintain_' + name, find_program(name + '.py'), suite: ['e2e'] + tier, protocol: 'tap', timeout: 900,
    env: reference_env + {'VAULTD': vaultd.full_path()}, depends: reference_programs + [vaultd])
endforeach
