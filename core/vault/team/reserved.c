#include "vault/team/reserved.h"
#include "policy/change.h"
#include "vault/data_owner.h"
#include "vault/holds/state.h"
#include "vault/member/ceremony.h"

#include <string.h>

static bool is_protected(const struct pl_turn *t, const struct record *r)
{
    return pl_roster_takes_holds(t->roster) && pl_copy_can_be_held(r);
}

static bool quorum_asks(const struct pl_turn *t)
{
    return (t->facts.is & pl_policy_team_owner(t->policy->policy, t->roster->team)) != 0;
}

static bool is_repaired_away(const struct pl_turn *t)
{
    return t->record->birth.superseded && pl_turn_is_repairers(t);
}

/* ---- The reserved acts. Each function names one, or returns NULL. ---------------------------- */

/* A former member of a threshold key has no share left to lose. */
static const char *reserved_removal(const struct pl_turn *t)
{
    const struct record *r = t->record;
    if (pl_member_lacks_share(r))
        return NULL;
    if (t->asked == PL_OP_DELETE)
        return r->state == PL_STATE_FROZEN && !is_repaired_away(t) ? "delete a frozen key" : NULL;
    if (r->birth.deleted_frozen)
        return "destroy a key that was frozen";
    return pl_roster_is_strict(t->roster) ? "destroy a key before its seven days are over" : NULL;
}

static const char *reserved_policy_change(const struct pl_policy *was, const struct pl_policy *is)
{
    if (pl_policy_lifecycle(was)->recoverable && !pl_policy_lifecycle(is)->recoverable)
        return "take a key out of the backups";
    return pl_policy_keeps_audit(was, is) ? NULL : "remove or limit the right to audit a key";
}

/* The new members of a reshare take their minimum version from its terms. */
static uint64_t asked_min_version(const struct pl_turn *t)
{
    const struct ceremony *c = t->ceremony;
    if (c && c->m.step == PL_API_STEP_OPEN && c->self->dealer)
        return c->terms.m.min_version;
    return t->asked == PL_OP_ROTATE && t->version ? t->version : UINT64_MAX;
}

static const char *reserved_act(const struct pl_turn *t)
{
    const uint32_t min_version = t->record->birth.typed.min_version;
    if (t->asked == PL_OP_DELETE || t->asked == PL_OP_DESTROY)
        return reserved_removal(t);
    if (t->next)
        return reserved_policy_change(t->policy->policy, t->next->policy);
    return pl_roster_is_strict(t->roster) && min_version > 1 && asked_min_version(t) < min_version
               ? "bring back a retired version"
               : NULL;
}

pl_err pl_reserved_check(struct pl_turn *t)
{
    if (t->asked == PL_OP_CREATE || !is_protected(t, t->record) || quorum_asks(t))
        return PL_OK;
    const char *act = reserved_act(t);
    if (!act)
        return PL_OK;
    struct pl_wr w = pl_wr_fixed(t->why.text, sizeof(t->why.text) - 1);
    pl_wr_str(&w, "only the team's quorum may ");
    pl_wr_str(&w, act);
    pl_wr_str(&w, "; an administrator asks for it, or uses --out");
    t->why.text[w.n] = '\0';
    return PL_FAIL(TEAM_ROLE);
}

/* ---- A parcel for a vault that has deleted the key ------------------------------------------- */

static bool contains(const struct birth *arriving, const struct birth *old)
{
    return arriving->type == old->type && arriving->generation == old->generation &&
           memcmp(arriving->commitment, old->commitment, sizeof(old->commitment)) == 0 &&
           memcmp(arriving->tag, old->tag, sizeof(old->tag)) == 0 &&
           arriving->typed.versions >= old->typed.versions;
}

/* Anybody can seal a parcel, so a vault of the team or the quorum must stand behind this one. The
 * agent that has deleted the copy must not be able to deliver it. */
const struct record *pl_replaced_copy(const struct pl_vault *v, const struct pl_turn *t)
{
    const struct record *r = t->received && !t->ceremony ? pl_vault_find(v, t->handle) : NULL;
    if (!r || !is_protected(t, r) || r->state != PL_STATE_DELETED || r->birth.typed.threshold)
        return NULL;
    const bool vouched =
        t->team_consents && ((t->arrival.needed && pl_turn_is_repairers(t)) || quorum_asks(t));
    return vouched && contains(&t->change.birth, &r->birth) ? r : NULL;
}

pl_err pl_end_replaced_copy(struct pl_vault *v, const struct pl_turn *t, const struct pl_log *log)
{
    if (!pl_replaced_copy(v, t))
        return PL_OK;
    struct change ch = pl_lapse_entry(v, t->change.now, v->floor_s);
    ch.lapsed = PL_ARR(t->handle);
    return pl_vault_write(v, log, &ch);
}
