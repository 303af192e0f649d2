/* What numbered holds say about restored copies. */
#ifndef PL_CLIENT_BACKUP_LATER_H
#define PL_CLIENT_BACKUP_LATER_H

#include "client/holds/numbered.h"
#include "client/plan/plan.h"

struct pl_health;
struct pl_plan;

/* Whoever stores backups can alter their holds, so those never end a hold of the vaults. */
struct pl_later {
    struct pl_numbered_set vaults, stored;
    bool undeletes;       /* the restore is meant to undo deletions */
    bool vaults_remember; /* what a freeze says that a copy has missed */
};
void pl_later_free(struct pl_later *l);
/* Gathers the holds of the vaults and of the caller's folder. KEYS_SOME if a vault withholds its
 * own although it has answered for the inventory. */
PL_CHECKED pl_err pl_later_gather(struct pl_later *l, struct pl_hsm *hsm,
                                  const struct pl_health *inventory);
/* Why a restored copy stays frozen, or NULL. `handles` are those of the item's holders. */
const char *pl_review_by_numbers(const struct pl_later *l, struct pl_span handles,
                                 const struct pl_copy *copy);

/* The highest minimum version of a key's record and of its holders. */
uint32_t pl_later_minimum(const struct pl_plan *p, uint64_t recorded);
/* The freeze that keeps such a copy frozen. It has the later policy and minimum version, without
 * which the copy's vault would let an unfreeze undo those. `min_version` counts beside the
 * holds, which may have been lost with their vaults. */
struct pl_api_operation pl_later_freeze(const struct pl_later *l, struct pl_span handles,
                                        const struct pl_copy *copy, uint32_t min_version);

#endif
