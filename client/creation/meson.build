client_sources += files('activation.c', 'application.c', 'complete.c', 'create.c', 'defaults.c', 'first_replicas.c',
  'new_key.c', 'placement.c', 'provenance.c', 'race.c', 'threshold.c')
