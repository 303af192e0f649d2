# The model of a key's copies, and what to do about them.
client_sources += files('apply.c', 'copy.c', 'explain.c', 'formers.c', 'members.c', 'plan.c', 'recall.c', 'target.c',
  'wanted.c')
