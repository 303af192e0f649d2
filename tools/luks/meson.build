tool_sources += files('bind.c', 'custody.c', 'key.c', 'list.c', 'passphrase.c')
