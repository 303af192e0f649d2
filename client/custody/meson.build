# Making changes to a key's copies.
client_sources += files('act.c', 'apart.c', 'catch_up.c', 'changes.c', 'data_owner.c', 'doubt.c', 'explain.c', 'files.c',
  'fresh.c', 'generations.c', 'hand_over.c', 'item.c',
  'missed.c', 'owners_repair.c', 'policy.c', 'recall.c', 'record.c', 'replicate.c',
  'report.c', 'reshare.c', 'reshare_grant.c', 'reshare_policy.c', 'reshare_voucher.c', 'rotate.c', 'run.c', 'search.c', 'shown.c',
  'state.c', 'survey.c', 'team.c', 'threshold_members.c', 'threshold_order.c', 'threshold_reshare.c',
  'threshold_rotate.c', 'threshold_selection.c', 'transfer.c', 'parcels.c')
