tool_sources += files('lists.c', 'compat/literal_holds.c', 'profiles.c')
