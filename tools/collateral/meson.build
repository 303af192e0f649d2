tool_sources += files('amd.c', 'collateral.c', 'intel.c', 'preview.c', 'status.c', 'vault.c')
