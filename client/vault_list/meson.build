client_sources += files('ask.c', 'chain.c', 'deliver.c', 'documents.c', 'list.c', 'obtain.c', 'sign.c', 'team_folder.c',
  'team_policy.c')
