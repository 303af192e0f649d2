/* A restriction that has missed a vault. An administrator then signs a hold (policy/holds/hold.h)
 * for the key's handles, which the other vaults pass on, and the command succeeds without that
 * vault. An unlinkable secret can do without only one vault. */
#ifndef PL_CLIENT_CUSTODY_MISSED_H
#define PL_CLIENT_CUSTODY_MISSED_H

#include "client/custody/custody.h"

struct pl_missed {
    struct pl_api_hold result;      /* the subject, with its policy or minimum version */
    const struct pl_report *report; /* of sending the change; may be NULL */
    /* The rest is private. */
    enum { MISSED_UNASKED = 0, MISSED_HOLDABLE, MISSED_UNHOLDABLE } team;
    struct pl_wr tags, frozen_tags; /* the latter of generations that are only to be frozen */
    char vault[9];
};
void pl_missed_free(struct pl_missed *m);

/* Whether the last survey has found that this copy can take no change now. */
bool pl_custody_is_away(const struct pl_custody *c, const struct pl_copy *copy);
/* Whether a hold can stand in for this copy, which is silent or has not confirmed the change. If
 * so, it notes the handles of c->plan. `frozen`: those copies are to be frozen, whatever the
 * command does. It is always false unless c->run->missed is set. */
bool pl_custody_excuse(const struct pl_custody *c, const struct pl_copy *copy, bool frozen);
/* The same for the rows of a report in which others have made the change. The silent ones lose
 * their error and get the state PL_ADMIN_HELD. Returns whether no error is left. */
bool pl_custody_excuse_rows(const struct pl_custody *c, struct pl_report *report);
/* Whether the report has a failure of this holder, which pl_custody_excuse_rows() will judge. `m`
 * may be NULL. */
bool pl_missed_is_reported(const struct pl_missed *m, const struct pl_copy *copy);
/* Signs a hold at once that stops every copy of c->plan until it is frozen. Returns whether enough
 * vaults have acknowledged one. */
bool pl_custody_hold_frozen(const struct pl_custody *c);
/* Signs the holds for what was noted, or leaves that to pl_restrictions_end(). It returns `e`, the
 * outcome of the restriction, with its detail, unless that is success and the holds fail. After a
 * success it adds a warning of the vault that was missed to *out. */
PL_CHECKED pl_err pl_missed_conclude(struct pl_warning *out, struct pl_missed *m,
                                     struct pl_hsm *hsm, pl_err e);

/* For pl_restrictions_begin() and pl_restrictions_end(): keys with one result share their holds. */
void pl_missed_collect(const struct pl_hsm *hsm);
PL_CHECKED pl_err pl_missed_flush(struct pl_hsm *hsm);

#endif
