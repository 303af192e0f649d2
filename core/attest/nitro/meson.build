nitro_sources = files('document.c')
