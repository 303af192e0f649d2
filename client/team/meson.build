client_sources += files('draft.c', 'folder.c', 'publish.c', 'survivors.c')
