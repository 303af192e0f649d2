# Results, parsing and key encodings.
client_sources += files('owner_policy.c', 'result.c', 'ssh.c')
