tpm_sources = files('authority.c', 'azure.c', 'envelope.c', 'eventlog.c', 'hcl.c', 'personal.c', 'provider.c',
  'quote.c', 'roots.c', 'verify.c')
