tpm_sources = files('authority.c', 'azure.c', 'envelope.c', 'eventlog.c', 'hcl.c', 'quote.c', 'roots.c', 'verify.c')
