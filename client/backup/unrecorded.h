/* What the parts of pl_backup_review() share. */
#ifndef PL_CLIENT_BACKUP_UNRECORDED_H
#define PL_CLIENT_BACKUP_UNRECORDED_H

#include "client/hsm/round.h"
#include "client/backup/backup.h"

bool pl_review_is_restored(const struct pl_review_order *order, const uint8_t vault_id[static 32]);
/* The copy is frozen already. A freeze of its own keeps the confirmation from ending that. */
PL_CHECKED pl_err pl_review_freeze(struct pl_hsm *hsm, const struct pl_replica *copy);
/* Reviews the keys that the vaults list, apart from those with the handles in `recorded`, which it
 * sorts. order->report must be set, and hears of every failure that concerns one key or vault. */
PL_CHECKED pl_err pl_review_unrecorded(struct pl_hsm *hsm, const struct pl_review_order *order,
                                       struct pl_wr *recorded);

#endif
