# Describing and signing approvals, rosters and data grants: include/private/{approval,data_owner}.h.
client_sources += files('approval.c', 'consent.c', 'data_grant.c', 'describe.c', 'key.c', 'logins_warnings.c', 'pins.c', 'providers.c',
  'enrolment.c', 'repairers.c', 'roster_logins.c', 'roster_whole.c',
  'roster_applications.c', 'roster_builds.c', 'roster_custodians.c', 'roster_customers.c', 'roster_difference.c', 'roster_holds.c', 'roster_losses.c', 'roster_paths.c', 'roster_request.c',
  'roster_aims.c', 'roster_rules.c', 'roster_vaults.c', 'standard_policy.c',
  'roster_supplements.c', 'roster_warnings.c', 'summary.c', 'summary_policy.c')
