tool_sources += files('data_owner.c', 'compat/literal_builds.c', 'new.c')
