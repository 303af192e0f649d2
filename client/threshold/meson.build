client_sources += files('call.c', 'ceremony.c', 'import.c', 'outcome.c', 'selection.c', 'sign.c', 'wrap.c')
