/* Telling a loss from a refusal. A vault that lacks a key answers as it does to a caller without
 * rights, so only the list of its copies, which members may read, proves that a key is lost. */
#ifndef PL_CLIENT_INVENTORY_LOST_H
#define PL_CLIENT_INVENTORY_LOST_H

#include "client/inventory/health.h"
#include "private/restore.h"

enum { PL_LOST_HOSTS_SIZE = 320 };

/* Writes the addresses of the descriptor's vaults that the roster no longer has, as "a, b and c".
 * Returns their number. */
size_t pl_lost_hosts(char out[static PL_LOST_HOSTS_SIZE], const struct pl_hsm *hsm,
                     const struct pl_descriptor *d);
/* How to bring back or give up a lost entry, as the end of its problem's text. It is "" for other
 * entries, and while the team awaits a restore. */
const char *pl_lost_remedy(const struct pl_health *h, const struct pl_hsm *hsm,
                           const struct pl_health_entry *e);

/* Both take the result of a blocking call. They return RESTORE_LOST if the key is lost, and may
 * return RESTORE_AWAITED while the team awaits a restore. Otherwise they return that result, with a
 * better detail if a loss may explain it. `name` is as for pl_descriptor_check_lost(). */
PL_CHECKED pl_err pl_lost_explain_key(pl_err e, const struct pl_hsm_key *key);
PL_CHECKED pl_err pl_lost_explain_secret(pl_err e, struct pl_hsm *hsm, struct pl_span descriptor,
                                         const char *name);
/* Whether the entry is lost, and every vault that lacks its copy would have shown one to the
 * caller. Administrators see all copies, and other members those of the team's items. */
bool pl_entry_is_proven_lost(const struct pl_hsm *hsm, const struct pl_health_entry *e,
                             bool of_team);
/* Writes the text of a lost item's problem. */
void pl_lost_problem(struct pl_problem *p, const struct pl_health_entry *e);

#endif
