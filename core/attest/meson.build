subdir('nitro')
subdir('snp')
subdir('tpm')
intel_sources = files('intel/ccel.c', 'intel/chain.c', 'intel/collateral.c', 'intel/json.c', 'intel/quote.c',
  'intel/renewal.c', 'intel/report.c', 'intel/tcb.c', 'intel/verify.c')
lib_attest = static_library('pl_attest', intel_sources, nitro_sources, snp_sources, tpm_sources,
  'attest.c', 'carrier.c', 'certs.c', 'path.c', 'chain.c', 'claims.c', 'entry.c', 'identity.c', 'issued.c',
  'name.c', 'minimum.c', 'profile.c', 'ratls.c', 'ratls_make.c', 'roots.c', 'runtime.c', 'session.c',
  'session_state.c', 'x509.c',
  c_pch: pch / 'core.h', include_directories: core_inc)
