tool_sources += files('data_owner.c', 'move.c', 'new.c')
