client_sources += files('admit.c', 'document.c', 'issuer.c', 'roster.c', 'token.c')
