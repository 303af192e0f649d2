client_sources += files('documents.c', 'draft.c', 'folder.c', 'publish.c', 'survivors.c')
