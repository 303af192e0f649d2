# Requests that wait for the quorum: include/private/requests.h.
client_sources += files('encoding.c', 'gift.c', 'keys.c', 'request.c', 'slots.c')
