tool_sources += files('draft.c', 'evidence_files.c', 'report.c', 'roots.c')
