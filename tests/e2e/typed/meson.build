# Typed keys through the SDK and the command line, against real vaults on loopback.
typed_programs = [pleiad, simd, vaultd_sim, registryd]
test('typed_commands', bash, args: files('commands.sh'),
  env: e2e_env + {'EXAMPLE_SIGN': example_sign.full_path()},
  depends: typed_programs + [example_sign], suite: 'e2e', protocol: 'tap', timeout: 180)
