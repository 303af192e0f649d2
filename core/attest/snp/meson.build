snp_sources = files('report.c', 'table.c')
