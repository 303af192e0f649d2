tool_sources += files('disk.c', 'each_key.c', 'profiles.c', 'repair.c', 'reshare.c', 'threshold.c', 'unfreeze.c')
