client_sources += files('agents.c', 'chain.c', 'deliver.c', 'documents.c', 'list.c', 'obtain.c', 'recoverable.c', 'sign.c', 'team_folder.c',
  'team_policy.c')
