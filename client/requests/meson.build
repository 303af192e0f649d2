# Requests that wait for the quorum: include/private/requests.h.
client_sources += files('encoding.c', 'gift.c', 'keys.c', 'quorum_use.c', 'request.c', 'revocation.c', 'signer.c', 'slots.c')
