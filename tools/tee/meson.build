tool_sources += files('launch.c', 'tee.c', 'tpm.c', 'tpm_ca.c')
