# A team's records, and the wanted state of keys.
client_sources += files('guarded/batch.c', 'guarded/edit.c', 'guarded/guarded.c', 'guarded/poll.c',
  'guarded/upkeep.c', 'guarded/value.c', 'kinds/application.c', 'kinds/application_trust.c', 'kinds/deleted.c',
  'kinds/departures.c', 'kinds/derived.c', 'kinds/followed.c', 'kinds/followers.c', 'kinds/forms.c',
  'kinds/hosts.c', 'kinds/kv_entry.c', 'kinds/kv_label.c',
  'kinds/kv_needs.c', 'kinds/losses.c', 'kinds/naming.c',
  'kinds/owners.c', 'kinds/proposals.c', 'kinds/request_head.c', 'kinds/retirement.c',
  'kinds/template.c', 'kinds/tracked.c', 'kinds/transit.c', 'kinds/wanted.c', 'register/abridged.c',
  'register/inherit.c', 'register/kept.c', 'register/kept_slots.c', 'register/list.c', 'register/net.c',
  'register/parallel.c', 'register/pins.c', 'register/proposer.c', 'register/refuted.c', 'register/register.c',
  'register/value.c',
  'sync/all.c', 'sync/feed.c', 'sync/files.c', 'sync/keys.c', 'sync/lineage.c', 'sync/pull.c', 'sync/restored.c',
  'sync/stamp.c', 'sync/sync.c', 'sync/trust.c', 'sync/unchanged.c', 'sync/unfinished.c')
