client_sources += files('drill.c', 'repair.c', 'trial.c')
