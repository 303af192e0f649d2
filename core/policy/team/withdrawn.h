/* The names and keys that a team has withdrawn, and never gives to anybody again.
 *
 * Policies name members, groups and applications, and outlast them, so whoever got such a name
 * later would inherit its rights. A withdrawn key or passkey may have been stolen. The annex of an
 * upgraded team therefore lists an id for each, in the order of their withdrawal.
 *
 * An application is withdrawn with the approved policy of its name. That name may be approved
 * again, but not together with a list of builds, to which the application's keys refer.
 *
 * Customers and logins have no ids, because no policy refers to their names. Nor have the groups
 * that the programs keep for themselves: `auditors`, and those that start with `pleiad.`. */
#ifndef PL_POLICY_TEAM_WITHDRAWN_H
#define PL_POLICY_TEAM_WITHDRAWN_H

#include "policy/team/roster.h"

#define PL_ANNEX_WITHDRAWN "withdrawn"
enum {
    PL_WITHDRAWN_ID = 6,
    PL_WITHDRAWN_BYTES = 2048 * PL_WITHDRAWN_ID, /* in an annex, as in api.def */
    PL_WITHDRAWN_ROOM = 64 * PL_WITHDRAWN_BYTES, /* for a writer that collects ids */
};

enum pl_withdrawn_kind : uint8_t {
    PL_WITHDRAWN_NAME = 1, /* of a member or group */
    PL_WITHDRAWN_KEY,      /* or a passkey */
    PL_WITHDRAWN_APPLICATION,
};

/* Appends an id, unless `ids` has it. A key's value is its SPKI hash. */
void pl_withdrawn_add(struct pl_wr *ids, enum pl_withdrawn_kind kind, struct pl_span value);
/* Adds the ids of everything that the earlier roster has and the later one lacks. A key that
 * another member has got counts too. */
void pl_withdrawn_add_between(struct pl_wr *ids, const struct pl_roster *earlier,
                              const struct pl_roster *later);
/* Appends the list of an annex, which may have none. ROSTER_ANNEX, NO_MEMORY. */
PL_CHECKED pl_err pl_withdrawn_read(struct pl_wr *ids, struct pl_span annex);
/* The part of the ids that an annex keeps. A full list drops the oldest, so that it never prevents
 * a removal. */
struct pl_span pl_withdrawn_kept(struct pl_span ids);

struct pl_return {
    enum pl_withdrawn_kind kind;
    const char *name; /* for a key, that of the member who would get it; it borrows from `next` */
};
/* Finds something that is new in `next`, and has one of these ids. */
bool pl_withdrawn_returns(struct pl_return *out, struct pl_span ids, const struct pl_roster *now,
                          const struct pl_roster *next);

/* Sets *out_fault to NULL, or to the reason why `next` may not directly follow `now`: it misstates
 * the list, or brings something back. The roster of an upgrade may start with any list.
 * ROSTER_ANNEX, NO_MEMORY. */
PL_CHECKED pl_err pl_withdrawn_follows(const char **out_fault, const struct pl_roster *now,
                                       const struct pl_roster *next);

#endif
