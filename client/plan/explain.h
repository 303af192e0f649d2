/* The plan's actions and obstacles, in words. A repair and the status both use these texts. */
#ifndef PL_CLIENT_PLAN_EXPLAIN_H
#define PL_CLIENT_PLAN_EXPLAIN_H

#include "client/plan/plan.h"
#include "platform/failure.h"

#define PL_DELETED_IN_PART "it is deleted in only some of its vaults; if that was meant, repeat `pleiad key delete`, and otherwise have the quorum run `pleiad key restore`"
/* It takes the vault's id. */
#define PL_NEVER_ACTIVATED                                                                         \
    "the share in vault %s was never activated; it lapses within an hour, and `pleiad repair` "    \
    "then replaces it"

struct pl_left {
    pl_err error;
    enum pl_obstacle obstacle; /* PL_LEFT_NOTHING: an action has failed */
    enum pl_action_kind failed;
    const struct pl_copy *at;
    char text[PL_DETAIL_SIZE]; /* the cause and the remedy; it calls the key KEY */
    bool approvable;           /* approvals alone would allow the action that has failed */
};
/* Gives the cause and the remedy of an obstacle. */
void pl_plan_explain(struct pl_left *out, const struct pl_plan *p, struct pl_action a);
/* Such as "freeze", and "freeze the copy in vault 01234567". */
const char *pl_action_word(enum pl_action_kind kind);
const char *pl_action_verb(enum pl_action_kind kind); /* what follows "cannot" */
void pl_action_text(char out[static PL_DETAIL_SIZE], struct pl_action a);

#endif
