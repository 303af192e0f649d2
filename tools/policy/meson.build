tool_sources += files('data_owner.c', 'new.c')
