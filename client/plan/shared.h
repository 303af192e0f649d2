/* What the files of the plan share. */
#ifndef PL_CLIENT_PLAN_SHARED_H
#define PL_CLIENT_PLAN_SHARED_H

#include "base/base.h"
#include "client/plan/plan.h"

#include <string.h>

static inline bool is_set(const uint8_t digest[static 32])
{
    return !pl_span_zero(pl_span(digest, 32));
}

static inline bool differ(const uint8_t a[static 32], const uint8_t b[static 32])
{
    return is_set(a) && is_set(b) && memcmp(a, b, 32) != 0;
}

static inline bool equal(const uint8_t a[static 32], const uint8_t b[static 32])
{
    return is_set(a) && memcmp(a, b, 32) == 0;
}

static inline bool is_holder(const struct pl_copy *c) { return c->role == PL_ROLE_HOLDER; }
static inline bool in_use(const struct pl_copy *c)
{
    return is_holder(c) || c->role == PL_ROLE_INCOMING;
}

static const struct pl_action nothing = {.kind = PL_DO_NOTHING};

static inline bool has_failed(const struct pl_copy *c, enum pl_action_kind kind)
{
    return c->failed >> kind & 1;
}

/* The caller reports an action that has failed, so that is no obstacle. */
static inline struct pl_action act(enum pl_action_kind kind, struct pl_copy *at,
                                   struct pl_copy *other)
{
    return has_failed(at, kind) ? nothing : (struct pl_action){kind, .at = at, .other = other};
}

static inline struct pl_action left(enum pl_obstacle obstacle, struct pl_copy *at)
{
    return (struct pl_action){.obstacle = obstacle, .at = at};
}

static inline struct pl_action unanswered(struct pl_copy *c)
{
    return left(c->state == PL_COPY_HIDDEN ? PL_LEFT_HIDDEN : PL_LEFT_SILENT, c);
}

static inline unsigned count_holders(const struct pl_plan *p)
{
    unsigned n = 0;
    PL_EACH_COPY(c, p)
        n += is_holder(c);
    return n;
}

static inline bool may_serve(const struct pl_copy *c)
{
    return c->state == PL_COPY_ACTIVE || c->state == PL_COPY_HIDDEN;
}

/* A maintainer can write any record, and must not borrow the rights of whoever repairs the key. */
static inline bool doubts(const struct pl_plan *p, enum pl_goal goal)
{
    return p->doubts_record && !p->insists && !p->maintains && (p->goals & goal);
}

/* Whether a recorded deletion or destruction is in force. */
bool pl_plan_is_being_removed(const struct pl_plan *p);
/* Deletes a copy, or freezes it if the caller may only do that. */
struct pl_action pl_plan_remove_copy(struct pl_copy *c, bool destroy);
/* Whether this command may delete a former copy, since enough holders have its contents. */
bool pl_plan_is_redundant(const struct pl_plan *p, const struct pl_copy *former);
/* Whether a copy that nothing records can take the place of a missing replica. */
bool pl_plan_can_adopt(const struct pl_plan *p, const struct pl_copy *c,
                       const struct pl_copy *source);
struct pl_action pl_plan_formers(const struct pl_plan *p);
/* Whether this vault can take a copy, perhaps after PL_DO_UPDATE_PROFILES. */
bool pl_plan_can_receive(const struct pl_plan *p, const struct pl_copy *c);
/* The vault that gets the next replica; NULL if none can. */
struct pl_copy *pl_plan_target(const struct pl_plan *p);
/* Notes the highest derived version that the members can use. */
void pl_plan_observe_derived(struct pl_plan *p);
/* Whether a member that lags has refused to catch up, so that only a reshare can bring it along. */
bool pl_plan_member_is_stuck(const struct pl_plan *p);
struct pl_action pl_plan_replace_members(const struct pl_plan *p);
/* The holder that is leaving, or else one that is gone; NULL if there is none. */
struct pl_copy *pl_plan_departing(const struct pl_plan *p);
/* How many holders must agree on something that nothing records. */
unsigned pl_plan_witnesses(const struct pl_plan *p);
/* The newest version that is recorded, or that this many holders have. */
uint32_t pl_plan_confirmed_version(const struct pl_plan *p, unsigned witnesses);

/* Whether the copy must agree with the others. A gap does not keep them from being repaired. */
static inline bool is_compared(const struct pl_plan *p, const struct pl_copy *c)
{
    return pl_plan_has_gap(p) ? pl_copy_exists(c) : pl_copy_is_known(c);
}

static inline bool same_handle(const struct pl_copy *a, const struct pl_copy *b)
{
    return memcmp(a->handle, b->handle, sizeof(a->handle)) == 0;
}

static inline bool same_machine(const struct pl_copy *a, const struct pl_copy *b)
{
    return equal(a->machine, b->machine) || equal(a->vault_id, b->vault_id);
}

/* The number of different machines among the copies that `counts` selects. */
unsigned pl_plan_machines(const struct pl_plan *p, bool (*counts)(const struct pl_copy *));
/* The next action for a former copy that still serves, and therefore counts against the policy's
 * limit of replicas; or nothing. */
struct pl_action pl_plan_stop_counted(const struct pl_plan *p);
/* For a split secret: the action that rebuilds a lost share or activates a prepared one, if any. */
struct pl_action pl_plan_complete_shares(const struct pl_plan *p);
/* The action for a copy that lacks the recorded `min_version`. */
struct pl_action pl_plan_retire_versions(const struct pl_plan *p, struct pl_copy *c);

/* A team's frozen copy takes a version that other holders show, so that it can stand in for them.
 */
static inline bool catches_up_frozen(const struct pl_plan *p, const struct pl_copy *c,
                                     uint32_t newest)
{
    if (c->state != PL_COPY_FROZEN || !p->of_team)
        return false;
    if (pl_plan_has_members(p))
        return c->version < pl_plan_usable_version(p);
    PL_EACH_COPY(h, p)
        if (pl_copy_stays(h) && h->version > c->version)
            return c->derives && c->version < newest && !has_failed(c, PL_DO_ROTATE);
    return false;
}

#endif
