client_sources += files('status.c')
client_sources += files('custodian.c')
