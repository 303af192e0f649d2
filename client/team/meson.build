client_sources += files('agent_policies.c', 'documents.c', 'draft.c', 'folder.c', 'manifest.c', 'peers.c', 'policies.c', 'publish.c',
  'reply.c', 'survivors.c')
