# Imports and key attestations, against real vaults on loopback.
import_programs = [pleiad, simd, vaultd_sim, registryd]
foreach name : ['forms', 'kept', 'offline']
  test('import_' + name, simulated, args: ['bash', files(name + '.sh')], env: e2e_env, depends: import_programs,
    suite: 'e2e', protocol: 'tap', timeout: 180)
endforeach
test('import_pkcs11', simulated, args: ['bash', files('pkcs11.sh')], env: e2e_env, depends: import_programs,
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 180)
test('import_later', bash, args: files('later.sh'),
  env: e2e_env + {'CLOCK_PRELOAD': compat_preload.full_path()},
  depends: import_programs + [compat_preload], suite: ['e2e', 'plain'], protocol: 'tap', timeout: 180)
