/* The inventory by which a change of the vaults is judged. Functions that return int give -1 to go
 * on, or else the exit code of an error that they have reported. */
#ifndef PL_TOOLS_CONSTELLATION_SURVEY_H
#define PL_TOOLS_CONSTELLATION_SURVEY_H

#include "private/inventory.h"
#include "private/owners.h"
#include "tools/constellation/constellation.h"

enum { NAMED_MAX = 10, NAMES_SIZE = 320 };

struct survey {
    const struct constellation *c;
    struct pl_place without[2 * MEMBERS_MAX];
    size_t n;
    struct pl_health *health;
    size_t lost, doubts;
    size_t deleted;     /* those of the lost keys that are deleted, and can still be restored */
    size_t stranded;    /* data owners' keys that will lack replicas */
    size_t owners_lost; /* data owners' keys among the lost items, which are groups of them */
    const char *first_lost;
    size_t endangered, named; /* customers' secrets that will have no spare share */
    char names[NAMES_SIZE];   /* as many of those as a request's reason has room for */
};

/* ---- survey.c -------------------------------------------------------------------------------- */

void survey_free(struct survey *s);
PL_CHECKED pl_err survey_leave_out(struct survey *s, const struct member *m);
PL_CHECKED pl_err survey_take(struct survey *s, bool unlisted);
int survey_stop_unchecked(const struct constellation *c, pl_err e, bool forced, const char *effect);
bool survey_accepts_losses(const struct constellation *c);
const struct pl_inventory_vault *survey_find_vault(const struct survey *s, const struct member *m);
int survey_printable_length(const char *name);

/* ---- stranding.c: data owners and customers ---------------------------------------------------
 */

bool owners_follow_roster(const char *profiles);
/* Names the data owners' keys that will lack replicas, and returns their number. */
size_t owners_name_stranded(const struct survey *s, struct pl_vaults_change change);
int owners_refuse_stranding(const struct constellation *c);
/* Checks the vaults that join and leave in the survey's record. */
int owners_check(struct survey *s);
/* The same for the roster `next`, which is signed later. The record has the vaults that leave. */
int owners_recheck(struct constellation *c, struct survey *s, struct pl_span next);
void owners_tell_signers(struct constellation *c, const struct survey *s);

#endif
