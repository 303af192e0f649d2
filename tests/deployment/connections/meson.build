# How often each command connects to a vault, receives a roster and verifies a signature.
counting = shared_module('counting', 'counting.c', dependencies: [openssl, libssl])
test('connections_of_commands', simulated, args: files('commands.py'), env: reference_env + {'COUNTING': counting.full_path()},
  depends: reference_programs + [counting, pleiad_console], suite: 'e2e', protocol: 'tap', timeout: 900)
