/* What only the quorum may do to a key that the team alone owns, whatever its policy allows.
 *
 *  - In a team that takes holds: delete a frozen key, destroy one that was frozen when it was
 *    deleted, and take a key out of the backups or the audit.
 *  - Under the strict rules also: destroy any key before it lapses, and lower its minimum version.
 *
 * Every function here needs the vault's mutex. */
#ifndef PL_VAULT_TEAM_RESERVED_H
#define PL_VAULT_TEAM_RESERVED_H

#include "vault/internal.h"

/* For a request that the key's policy allows. TEAM_ROLE, and never DENIED, which a client of
 * release 0.3.0 takes for a sign that the copy is gone. */
PL_CHECKED pl_err pl_reserved_check(struct pl_turn *t);

/* The deleted copy that this parcel may replace; NULL if there is none. A repair could otherwise
 * not use this vault until the quorum has destroyed that copy. */
const struct record *pl_replaced_copy(const struct pl_vault *v, const struct pl_turn *t);
/* Before the entry of a creation: logs the end of such a copy. */
PL_CHECKED pl_err pl_end_replaced_copy(struct pl_vault *v, const struct pl_turn *t,
                                       const struct pl_log *log);

#endif
