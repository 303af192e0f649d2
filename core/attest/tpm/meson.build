tpm_sources = files('envelope.c', 'eventlog.c', 'hcl.c', 'quote.c')
