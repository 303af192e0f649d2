tool_sources += files('access.c', 'age.c', 'allow.c', 'copies.c', 'expiry.c', 'hand_over.c', 'name.c', 'replicate.c',
  'reshare.c', 'reshare_threshold.c', 'rows.c', 'state.c', 'track.c', 'typed.c', 'unfreeze.c')
