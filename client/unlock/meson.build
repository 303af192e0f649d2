client_sources += files('status.c')
