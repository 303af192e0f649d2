# Importing keys and attesting them: include/pleiad/import.h.
client_sources += files('attestation.c', 'import.c', 'offline.c')
