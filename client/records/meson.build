# A team's records, and the wanted state of keys.
client_sources += files('application.c', 'application_trust.c', 'guarded.c', 'guarded_edit.c', 'guarded_poll.c',
  'guarded_upkeep.c', 'guarded_value.c', 'kept_slots.c', 'kv_entry.c', 'kv_label.c',
  'kv_needs.c', 'lineage.c', 'losses.c', 'parallel.c', 'pins.c', 'proposals.c',
  'refuted.c', 'register.c', 'register_inherit.c', 'register_kept.c', 'register_list.c', 'register_net.c', 'register_value.c',
  'request_head.c', 'retirement.c', 'sync.c', 'sync_all.c', 'sync_files.c', 'sync_keys.c', 'sync_pull.c', 'sync_trust.c', 'template.c', 'template_reference.c',
  'tracked.c', 'transit.c', 'deleted.c', 'derived.c', 'departures.c',
  'followers.c', 'sync_restored.c', 'sync_unchanged.c', 'sync_unfinished.c', 'wanted.c')
