client_sources += files('agree.c', 'busy.c', 'call.c', 'ceremony.c', 'ecdsa.c', 'finish.c', 'import.c', 'outcome.c',
  'rsa.c', 'sharing.c', 'sign.c', 'tickets.c', 'wrap.c')
