client_sources += files('admit.c', 'claims.c', 'document.c', 'index.c', 'issuer.c', 'jwt.c', 'keys.c', 'patterns.c', 'review.c',
  'roster.c', 'token.c')
