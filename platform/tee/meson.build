# Back ends of the TEE this process runs in; tee.h says how a program chooses its table.
# tpm2-tss is loaded at run time, so only its headers are used here.
tss_headers = dependency('tss2-esys').partial_dependency(compile_args: true, includes: true)
lib_tee = static_library('pl_tee', 'tee.c', 'container.c', 'device.c', 'guest.c', 'measured.c', 'tsm.c', 'tss.c',
  'gramine.c', 'nitro.c', 'nitro_tpm.c', 'snp.c', 'tdx.c', 'tpm.c',
  include_directories: root_inc, dependencies: tss_headers)
tee_dep = declare_dependency(link_with: [lib_tee, lib_platform, lib_attest, lib_crypto, lib_base],
  dependencies: crypto_deps + [threads])
lib_tee_table = static_library('pl_tee_table', 'table.c', include_directories: root_inc)
tee_hardware_dep = declare_dependency(link_with: lib_tee_table, dependencies: tee_dep)
