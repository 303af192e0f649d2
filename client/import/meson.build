# Importing keys and attesting them: include/private/import.h.
client_sources += files('attestation.c', 'certificates.c', 'import.c', 'offline.c')
