client_sources += files('difference.c', 'draft.c', 'folder.c', 'publish.c', 'request.c', 'survivors.c')
