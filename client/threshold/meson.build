client_sources += files('call.c', 'ceremony.c', 'import.c', 'outcome.c', 'sign.c', 'wrap.c')
