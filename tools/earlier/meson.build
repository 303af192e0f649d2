tool_sources += files('upgrade.c')
