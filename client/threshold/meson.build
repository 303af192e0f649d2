client_sources += files('call.c', 'ceremony.c', 'create.c', 'import.c', 'members.c', 'order.c', 'outcome.c', 'reshare.c',
  'selection.c', 'sign.c', 'wrap.c')
