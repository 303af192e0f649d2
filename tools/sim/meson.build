tool_sources += files('trial.c')
