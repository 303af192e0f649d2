tool_sources += files('lists.c', 'profiles.c')
