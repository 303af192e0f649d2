# include/private/history.h
client_sources += files('copies.c', 'paths.c', 'read.c', 'sources.c', 'team.c')
