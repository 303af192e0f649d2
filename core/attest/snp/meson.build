snp_sources = files('amd.c', 'certificates.c', 'report.c', 'table.c', 'verify.c')
