# Identities in files, OpenSSH's ssh-agent and SoftHSM2, against real vaults on loopback.
# SoftHSM2 leaks memory at each Ed25519 signature, so this runs without sanitizers.
identity_env = e2e_env + {'PYTHONDONTWRITEBYTECODE': '1'}
identity_programs = [pleiad, pleiad_agent, simd, vaultd_sim, registryd]
test('identities', find_program('identities.py'), env: identity_env, depends: identity_programs,
  suite: ['e2e', 'plain'], protocol: 'tap', timeout: 180)
