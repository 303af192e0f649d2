client_sources += files('first_cards.c', 'kinds.c', 'rebuild.c')
client_sources += files('tracking.c')
