client_sources += files('act.c', 'catch_up.c', 'explain.c', 'files.c', 'first_replicas.c', 'report.c',
  'hand_over.c', 'plan.c', 'plan_apply.c', 'plan_formers.c', 'plan_members.c',
  'policy.c', 'record.c', 'replicate.c', 'reshare.c', 'reshare_grant.c', 'reshare_policy.c', 'rotate.c',
  'run.c', 'search.c', 'state.c', 'survey.c', 'team.c', 'threshold_members.c', 'threshold_order.c', 'threshold_reshare.c', 'threshold_rotate.c',
  'threshold_selection.c', 'transfer.c')
client_sources += files('data_owner.c', 'owners_repair.c')
client_sources += files('generations.c', 'reshare_voucher.c', 'unrecorded.c')
