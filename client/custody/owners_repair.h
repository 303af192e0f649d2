/* Bringing the copies of one application's data owners up to date, without any owner. */
#ifndef PL_CLIENT_CUSTODY_OWNERS_REPAIR_H
#define PL_CLIENT_CUSTODY_OWNERS_REPAIR_H

#include "client/inventory/owners.h"

struct pl_owners_repair {
    bool only_grants;   /* make no copies */
    uint64_t survivors; /* after a restore, the vaults that may remember later deletions */
    bool dry_run;
    unsigned jobs;
    void (*progress)(void *arg, const char *doing, uint64_t done); /* as in a repair's order */
    void *arg;
    size_t relayed, copied; /* out: numbers of keys */
};
/* Gives each copy of the item's keys the newest grant, and then makes the missing copies. The
 * inventory's pl_hsm must still be open. The error is the first failure, and its detail says how
 * many keys are left. */
PL_CHECKED pl_err pl_owners_repair(struct pl_owners_repair *order, const struct pl_health *h,
                                   const struct pl_health_entry *item);

#endif
