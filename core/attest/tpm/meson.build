tpm_sources = files('azure.c', 'envelope.c', 'eventlog.c', 'hcl.c', 'quote.c', 'roots.c', 'verify.c')
