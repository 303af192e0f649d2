client_sources += files('changes.c', 'drill.c', 'repair.c', 'trial.c')
