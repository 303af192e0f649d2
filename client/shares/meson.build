# The kinds of custody, and the shares of split secrets.
client_sources += files('choice.c', 'exposure.c', 'first_cards.c', 'given.c', 'in_turn.c', 'kinds.c', 'rebuild.c', 'resharer.c',
  'split_descriptor.c', 'tracking.c')
