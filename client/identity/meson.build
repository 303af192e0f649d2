# The private keys of people and jobs: include/pleiad/signer.h.
client_sources += files('any_key.c', 'create.c', 'file.c', 'key.c', 'public.c', 'ssh_agent.c', 'token_key.c')
