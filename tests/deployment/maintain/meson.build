# The maintainer's rights, and its service.
foreach name, tier : {'rights': ['long'], 'service': ['long'], 'forged_records': ['long'],
                      'off_site': ['release', 'plain', 'manual'], 'dead_hosts': ['release', 'plain']}
  test('maintain_' + name, name in ['rights', 'forged_records'] ? simulated : unsimulated, args: files(name + '.py'),
    suite: ['e2e'] + tier, protocol: 'tap', timeout: 900,
    env: reference_env + {'VAULTD': vaultd.full_path()}, depends: reference_programs + [vaultd])
endforeach
test('maintain_cost', simulated, args: files('cost.py'), suite: ['e2e', 'long'], protocol: 'tap', timeout: 900,
  env: reference_env, depends: reference_programs)
foreach part : ['reading', 'gaps', 'replacing', 'joining']
  test('maintain_archive_' + part, simulated, args: [files('archive.py'), part], suite: ['e2e', 'long'],
    protocol: 'tap', timeout: 900, env: reference_env, depends: reference_programs)
endforeach
