# The model of a key's copies, and what to do about them.
plan_sources = files('apply.c', 'copy.c', 'formers.c', 'members.c', 'plan.c', 'target.c')
client_sources += plan_sources + files('explain.c', 'recall.c', 'wanted.c')
