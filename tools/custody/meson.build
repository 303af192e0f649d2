tool_sources += files('disk.c', 'repair.c', 'reshare.c')
