tool_sources += files('attestation.c', 'commands.c', 'input.c', 'offline.c')
