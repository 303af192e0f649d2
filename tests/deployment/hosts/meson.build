# Enrolling and replacing hosts, with the production programs, swtpm and sshd.
foreach name : ['enrolment', 'accounts', 'replacement', 'released_team']
  test('hosts_' + name, find_program(name + '.py'), env: custody_env + {'VAULTD': vaultd.full_path()},
    suite: ['e2e', 'plain'], depends: typed_programs + [pleiad_agent, vaultd], protocol: 'tap', timeout: 900)
endforeach
test('hosts_founding', find_program('founding.py'), env: custody_env + {'VAULTD': vaultd.full_path()},
  suite: ['e2e', 'plain', 'manual'], depends: typed_programs + [pleiad_agent, pleiad_secret, vaultd],
  protocol: 'tap', timeout: 900)
test('hosts_founding_operators', find_program('founding.py'), args: 'operators',
  env: custody_env + {'VAULTD': vaultd.full_path()}, suite: ['e2e', 'plain'],
  depends: typed_programs + [pleiad_agent, vaultd], protocol: 'tap', timeout: 300)
test('hosts_restore_operators', find_program('founding.py'), args: 'restore',
  env: custody_env + {'VAULTD': vaultd.full_path()}, suite: ['e2e', 'plain', 'manual'],
  depends: typed_programs + [pleiad_agent, pleiad_secret, vaultd], protocol: 'tap', timeout: 900)
test('hosts_services', find_program('services.py'), env: custody_env + {'VAULTD': vaultd.full_path()},
  args: [pleiad_console.full_path(), registryd.full_path(), witnessd.full_path()], suite: ['e2e', 'plain', 'manual'],
  depends: typed_programs + [pleiad_agent, pleiad_console, pleiad_secret, registryd, simd, vaultd, witnessd],
  protocol: 'tap', timeout: 1800)
test('hosts_disaster', find_program('disaster.py'), env: custody_env + {'VAULTD': vaultd.full_path()},
  suite: ['e2e', 'plain', 'manual'], depends: typed_programs + [pleiad_agent, pleiad_secret, vaultd],
  protocol: 'tap', timeout: 900)
