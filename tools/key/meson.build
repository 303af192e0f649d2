tool_sources += files('access.c', 'age.c', 'allow.c', 'copies.c', 'expiry.c', 'given.c', 'hand_over.c', 'recovery.c', 'replicate.c', 'reshare.c',
  'reshare_threshold.c', 'restore.c', 'rotate.c', 'rows.c', 'state.c', 'track.c', 'typed.c', 'unfreeze.c')
