# Taking, rehearsing and restoring backups: include/private/{backup,restore}.h.
client_sources += files('archive_retention.c', 'choose.c', 'fetch.c', 'file.c', 'folder.c', 'index.c', 'later.c', 'ledger.c',
  'rehearse.c', 'restore.c',
  'restore_entries.c', 'restore_folder.c', 'restore_report.c', 'restored.c', 'retention.c', 'review.c', 'take.c', 'unrecorded.c')
client_sources += files('instance.c', 'order.c', 'position.c', 'restore_holds.c', 'secrets.c', 'source.c')
client_sources += files('awaiting.c', 'listed.c', 'listed_choice.c', 'listed_passes.c')
client_sources += files('contents.c', 'replaced.c', 'vanished.c')
