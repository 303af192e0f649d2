client_sources += files('status.c')
client_sources += files('custodian.c', 'drill.c', 'recover.c')
client_sources += files('backup_file.c', 'backup_restore.c', 'backup_review.c', 'backup_take.c')
client_sources += files('backup_unrecorded.c')
