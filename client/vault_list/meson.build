client_sources += files('chain.c', 'deliver.c', 'documents.c', 'list.c', 'obtain.c', 'sign.c', 'team_folder.c',
  'team_policy.c')
