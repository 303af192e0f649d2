client_sources += files('chain.c', 'difference.c', 'draft.c', 'folder.c', 'policy.c', 'publish.c',
  'request.c', 'survivors.c')
client_sources += files('register.c', 'register_list.c', 'register_net.c', 'register_value.c', 'sync.c', 'sync_all.c',
  'sync_files.c', 'sync_keys.c', 'sync_pull.c', 'sync_race.c', 'sync_trust.c')
client_sources += files('register_inherit.c')
