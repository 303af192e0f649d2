tool_sources += files('disk.c', 'each_change.c', 'each_copy.c', 'each_key.c', 'each_state.c',
  'profiles.c', 'repair.c', 'reshare.c', 'threshold.c', 'unfreeze.c')
