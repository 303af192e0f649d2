client_sources += files('documents.c', 'draft.c', 'folder.c', 'manifest.c', 'peers.c', 'publish.c', 'survivors.c')
