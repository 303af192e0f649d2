# Holds: signing them, and exchanging them with a team's vaults.
client_sources += files('issue.c', 'lapse.c', 'members.c', 'numbered.c', 'retirements.c', 'set.c')
