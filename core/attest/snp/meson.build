snp_sources = files('amd.c', 'certificates.c', 'launch.c', 'report.c', 'table.c', 'verify.c')
