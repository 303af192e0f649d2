client_sources += files('agree.c', 'busy.c', 'call.c', 'ceremony.c', 'finish.c', 'import.c', 'outcome.c', 'rsa.c', 'sharing.c',
  'sign.c', 'wrap.c')
