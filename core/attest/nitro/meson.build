nitro_sources = files('document.c', 'root.c', 'verify.c')
