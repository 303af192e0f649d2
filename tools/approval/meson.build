tool_sources += files('fido2_library.c', 'folder.c', 'names.c', 'show.c', 'summary.c')
