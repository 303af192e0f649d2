tool_sources += files('lists.c', 'literal_holds.c', 'profiles.c')
