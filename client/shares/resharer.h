/* Who can replace a lost copy of an item. The creation of a secret, every change of a policy or of
 * the team, the status and the repair all ask here. It contacts no vault. */
#ifndef PL_CLIENT_SHARES_RESHARER_H
#define PL_CLIENT_SHARES_RESHARER_H

#include "client/shares/kinds.h"
#include "policy/team/roster.h"

struct pl_anchor;
struct pl_app;
struct pl_hold_set;

#define PL_ALLOW_RESHARER "have the quorum run `pleiad key allow --key NAME --to ADMIN --op export`"
#define PL_NO_RESHARER_REMEDY                                                                      \
    PL_ALLOW_RESHARER ", and that administrator then runs `pleiad repair --all`"

struct pl_repair_terms {
    const struct pl_policy *policy;
    const struct pl_roster *roster;
    const struct pl_hold_set *holds; /* NULL: nobody is suspended, and no build is retired */
    enum pl_custody_kind kind;
    unsigned replicas; /* how many it should have, if its policy limits them; otherwise 0 */

    /* The rest is about a split secret. */
    bool takes_cards, unlinkable, is_frozen;
    bool is_value;     /* of a KV secret in the old format */
    const char *maker; /* the member who may write its record beside the administrators, or "" */
    const char *makers_group; /* whose agents count as that member, or NULL */
    bool is_users;            /* its user or its application can reshare it, if they may read it */
};
/* Sets `maker` and `makers_group` from the roster under which this member has that role. */
void pl_repair_terms_set_maker(struct pl_repair_terms *t, const struct pl_roster *roster,
                               const char *maker);

/* A member who may read the secret and write its record: its maker, or else an administrator. The
 * name is borrowed from the roster. NULL if there is none. */
const char *pl_find_resharer(const struct pl_repair_terms *t);
/* Why nobody could replace a lost copy, with a remedy. NULL if somebody could. */
const char *pl_why_unrepairable(const struct pl_repair_terms *t);
/* For a member's new unlinkable secret: CALL_ARGUMENT if nobody could repair it under this policy.
 */
PL_CHECKED pl_err pl_require_resharer(struct pl_app *app, const struct pl_anchor *anchor,
                                      const struct pl_policy *p);

#endif
