# Repairs and drills of a whole constellation: include/private/{drill,repair}.h.
client_sources += files('drill.c', 'job.c', 'repair.c', 'surveyed.c', 'tracked.c', 'trial.c')
