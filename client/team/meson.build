client_sources += files('agent_policies.c', 'build_draft.c', 'build_list.c', 'build_passkey.c', 'documents.c',
  'draft.c', 'draft_annex.c', 'folder.c', 'later_holds.c', 'learn.c', 'manifest.c', 'names.c', 'peers.c', 'policies.c',
  'publish.c', 'redraft.c', 'reply.c', 'state.c', 'survivors.c', 'suspensions.c', 'literal_builds.c', 'newcomers.c',
  'customers/accept.c', 'customers/admission.c', 'customers/join.c', 'customers/revive.c')
client_sources += files('closing.c')
