# Repairs and drills of a whole constellation: include/pleiad/{changes,drill,repair}.h.
client_sources += files('changes.c', 'drill.c', 'job.c', 'repair.c', 'surveyed.c', 'tracked.c', 'trial.c')
