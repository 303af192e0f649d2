tool_sources += files('bind.c', 'custody.c', 'list.c', 'passphrase.c')
