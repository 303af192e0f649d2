# Opening locked vaults: include/private/{custodian,unlock}.h.
client_sources += files('custodian.c', 'drill.c', 'recover.c', 'status.c')
