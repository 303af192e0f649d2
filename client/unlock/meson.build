client_sources += files('status.c')
client_sources += files('custodian.c', 'drill.c', 'recover.c')
