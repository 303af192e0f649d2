subdir('nitro')
subdir('snp')
subdir('tpm')
lib_attest = static_library('pl_attest', nitro_sources, snp_sources, tpm_sources, 'certs.c',
  'attest.c', 'carrier.c', 'chain.c', 'entry.c', 'identity.c', 'issued.c', 'name.c', 'profile.c', 'quote.c',
  'ratls.c', 'ratls_make.c', 'session.c', 'session_state.c', 'sgx.c', 'sgx_chain.c',
  'sgx_collateral.c',
  'sgx_json.c', 'x509.c',
  include_directories: core_inc)
