# Repairs and drills of a whole constellation: include/pleiad/{changes,drill,repair}.h.
client_sources += files('changes.c', 'drill.c', 'repair.c', 'trial.c')
