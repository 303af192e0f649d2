# Importing keys and attesting them: include/pleiad/import.h.
client_sources += files('attestation.c', 'certificates.c', 'import.c', 'offline.c')
