/* What an inventory says about suspensions, and about copies that a hold keeps from serving. */
#include "client/inventory/holds.h"
#include "private/aftermath.h"
#include "private/holds.h"

#include <stdio.h>
#include <string.h>

pl_err pl_inventory_require_holds(const struct pl_health *h)
{
    if (!h->holds_unknown)
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(ROSTER_UNCONFIRMED),
                          "the team's suspensions and retirements could not be read");
}

/* ---- Held copies ----------------------------------------------------------------------------- */

static const struct pl_copy_health *find_held(const struct pl_health_entry *e)
{
    PL_EACH_HOLDER(c, e)
        if (c->is->held)
            return c;
    return NULL;
}

/* Only a copy that has made the change shows that it was undone, or that a later one followed. A
 * key without such a copy must have a record that does not ask for it any more. */
bool pl_entry_awaits_resumption(const struct pl_health_entry *e)
{
    const struct pl_copy_health *held = find_held(e);
    bool has_free = false;
    if (!held || e->unfinished || e->undone || e->revived ||
        (pl_is_narrowing(e->plan.state) && !pl_copy_has_state(held->is, e->plan.state)))
        return false;
    for (enum pl_respect r = PL_RESPECT_STATE; r < PL_RESPECTS; r++)
        if (pl_entry_differs(e, r))
            return false;
    PL_EACH_HOLDER(c, e) {
        if (pl_holder_is_silent(c) ||
            (*c->holder.state && pl_copy_has_policy(c->is) != pl_copy_has_policy(held->is)))
            return false;
        has_free |= pl_holder_is_current(c) && !c->is->held;
    }
    return has_free || e->key.maker;
}

bool pl_entry_is_held(const struct pl_health_entry *e) { return find_held(e) != NULL; }

bool pl_entry_missed_restriction(const struct pl_health_entry *e)
{
    if (pl_entry_missed_freeze(e) && e->key.maker)
        return true;
    return pl_action_may_narrow(e->forecast.action) &&
           (!e->unfinished || pl_inventory_is_frozen_by_hold(&e->key));
}

bool pl_entry_missed_deletion(const struct pl_health_entry *e)
{
    const struct pl_tally t = pl_tally(e);
    return find_held(e) && t.deleted >= t.possible;
}

bool pl_inventory_is_frozen_by_hold(const struct pl_key_health *key)
{
    const struct pl_health_entry *e = (const void *)key;
    const struct pl_tally t = pl_tally(e);
    PL_EACH_HOLDER(c, e)
        if (!c->is->held && c->is->state == PL_COPY_ACTIVE)
            return false;
    return t.suspended && t.active;
}

bool pl_inventory_is_held(const struct pl_health *h, const uint8_t handle[static 16])
{
    for (size_t i = 0; i < h->entries; i++)
        PL_EACH_PART(e, h->entry[i])
            PL_EACH_HOLDER(c, e)
                if (c->is->held && memcmp(c->holder.handle, handle, sizeof(c->holder.handle)) == 0)
                    return true;
    return false;
}

static const char *find_held_back(const struct pl_health_entry *item)
{
    PL_EACH_PART(e, item)
        if (find_held(e) && !pl_entry_awaits_resumption(e))
            return item->key.name;
    return NULL;
}

/* A copy that is no holder has no advice of its own, and serves if it is active. */
static bool may_have_stray(const struct pl_health_vault *v)
{
    PL_EACH_HELD(c, v)
        if (c->held && !c->frozen_by && !c->is_holder)
            return true;
    return !v->shown.complete;
}

const char *pl_inventory_held_back(const struct pl_health *h)
{
    const char *name = NULL;
    for (size_t i = 0; !name && i < h->entries; i++)
        name = find_held_back(h->entry[i]);
    for (size_t i = 0; !name && i < h->summary.members; i++)
        name = may_have_stray(h->vault[i]) ? "" : NULL;
    return name;
}

/* ---- Suspensions ----------------------------------------------------------------------------- */

bool pl_inventory_caller_is_suspended(const struct pl_health *h)
{
    return h->records.too_few && h->holds.roster &&
           pl_hold_set_suspension(&h->holds, h->summary.member);
}

static void say_suspended(struct pl_problem *p, const struct pl_hold *hold,
                          const struct pl_roster *roster)
{
    const struct pl_roster_member *member = pl_hold_member(hold, roster);
    char text[PL_HOLD_TEXT_SIZE];
    pl_hold_describe(text, hold, roster);
    p->status = member ? PL_HEALTH_DEGRADED : PL_HEALTH_UNAVAILABLE;
    /* It has no command, since resuming would let a thief back in. */
    if (member)
        snprintf(p->text, sizeof(p->text),
                 "%s; after a theft, have the quorum remove that member or replace their key, and "
                 "after a false alarm run `pleiad team resume %s`",
                 text, member->name);
    else
        snprintf(p->text, sizeof(p->text),
                 "%s; once any thief is removed, have the quorum run `pleiad team resume --all`",
                 text);
}

/* Whether an earlier hold of the set suspends the same, and so has been reported. */
static bool is_repeated(const struct pl_hold_set *set, size_t at)
{
    const struct pl_hold *hold = set->at[at];
    for (size_t i = 0; i < set->n; i++)
        if (set->at[i]->m.subject == hold->m.subject &&
            pl_hold_member(set->at[i], set->roster) == pl_hold_member(hold, set->roster) &&
            (set->at[i]->m.date < hold->m.date || (set->at[i]->m.date == hold->m.date && i < at)))
            return true;
    return false;
}

static void advise_on_damage(const struct pl_hold_set *set, pl_health_advice *add, void *arg)
{
    const struct pl_roster *roster = set->roster;
    const uint32_t flooding = pl_hold_set_flooding(set);
    struct pl_problem p = {.status = PL_HEALTH_UNAVAILABLE};
    bool lacks = false;
    /* A flood has no command, since a thief who stays an administrator would flood again. */
    for (size_t i = 0; i < roster->m.members.n; i++) {
        snprintf(p.text, sizeof(p.text),
                 "%s has signed more holds than the vaults take, which suspends all keys and "
                 "secrets; if that key was stolen, have the quorum remove it, and otherwise run "
                 "`pleiad team resume --all`",
                 roster->member[i].name);
        if (roster->member[i].admin_bit & flooding)
            add(arg, &p);
    }
    for (size_t at = 0; at < roster->manifest.kept.n; at += PL_HOLD_ID)
        lacks |= !pl_hold_set_find(set, roster->manifest.kept.p + at);
    snprintf(
        p.text, sizeof(p.text),
        "the roster keeps a restriction that no vault has, so they refuse every use; run "
        "`pleiad status` in each administrator's folder, which gives it back, and only if none "
        "has it, have the quorum end it");
    snprintf(p.command, sizeof(p.command), "pleiad team resume --all");
    if (lacks)
        add(arg, &p);
}

void pl_health_suspensions(const struct pl_health *h, pl_health_advice *add, void *arg)
{
    const struct pl_hold_set *set = &h->holds;
    for (size_t i = 0; i < set->n; i++) {
        const struct pl_hold *hold = set->at[i];
        struct pl_problem p = {.as = ""};
        if ((hold->m.subject != PL_API_HOLD_EVERYTHING && !pl_hold_member(hold, set->roster)) ||
            is_repeated(set, i))
            continue;
        say_suspended(&p, hold, set->roster);
        add(arg, &p);
    }
    if (set->roster && h->summary.serving)
        advise_on_damage(set, add, arg);
}

/* ---- Noticing a restriction ------------------------------------------------------------------ */

/* Ids and handles are random, so their first bytes can weight the terms of a sum. */
static uint64_t weight_of(const uint8_t *id)
{
    uint64_t weight;
    memcpy(&weight, id, sizeof(weight));
    return weight | 1;
}

/* Zero for a copy that is as it was created. */
static uint64_t restrictions_of(const struct pl_held *c)
{
    const struct pl_api_key_item *item = c->item;
    const uint64_t policy = item && item->policy_version > 1 ? item->policy_version : 0;
    const uint64_t retired = item && item->min_version > 1 ? item->min_version : 0;
    const uint64_t deleted = item && pl_copy_state_of(item->state, NULL) == PL_COPY_DELETED;
    return policy << 16 | retired << 2 | deleted << 1 | (c->frozen_by != NULL);
}

uint64_t pl_inventory_restrictions(const struct pl_health *h)
{
    uint64_t sum = 0;
    for (size_t i = 0; i < h->holds.n; i++)
        sum += weight_of(h->holds.at[i]->id);
    for (size_t i = 0; i < h->vaults; i++)
        PL_EACH_HELD(c, h->vault[i])
            sum += weight_of(c->digest) * restrictions_of(c);
    return sum + h->owned.amendments;
}
