client_sources += files('chain.c', 'difference.c', 'draft.c', 'folder.c', 'policy.c', 'publish.c',
  'request.c')
