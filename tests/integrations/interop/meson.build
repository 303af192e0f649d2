# Input as people and other systems bring it: policies with mistakes, foreign shares, identity providers, public witnesses.
interop_env = vaultd_env + {'WITNESSD': witnessd.full_path(), 'SERVE_LOG': serve_log.full_path(),
  'SOURCE': meson.project_source_root()}
foreach name, programs : {
  'foreign_shares': [],
  'policy_mistakes': [simd, vaultd_sim, registryd],
  'saved_files': [simd, vaultd_sim, registryd],
  'late_vaults': [simd, vaultd_sim, registryd],
  'identity_providers': [simd, vaultd_sim, registryd],
  'foreign_logs': [witnessd],
  'public_witnesses': [simd, vaultd_sim, client_kit, witnessd],
}
  test(name, name == 'foreign_shares' ? unsimulated : simulated, args: files(name + '.py'), env: interop_env,
    depends: [pleiad] + programs, suite: 'e2e', protocol: 'tap', timeout: 180)
endforeach
test('readers', simulated, args: files('readers.py'), env: reference_env + {'SOURCE': meson.project_source_root()},
  depends: reference_programs, suite: ['e2e', 'plain'], protocol: 'tap', timeout: 600)
foreach name, runner : {'suggestions': unsimulated, 'completion': simulated}
  test('typing_' + name, runner, args: [files('typing_aids.py'), name], env: reference_env,
    depends: reference_programs, suite: ['e2e', 'plain'], protocol: 'tap', timeout: 300)
endforeach
