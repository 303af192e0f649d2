tool_sources += files('profiles.c')
