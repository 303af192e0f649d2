tool_sources += files('bash.c', 'names.c')
