/* What a cohort of data owners' keys has, what it lacks, and who can supply that. It is pure. */
#include "client/inventory/owners.h"
#include "client/hsm/round.h"
#include "private/inventory.h"
#include "private/owners.h"

#include <stdio.h>
#include <string.h>

static unsigned least(unsigned a, unsigned b) { return a < b ? a : b; }

/* A silent vault may have a missing copy, and a newer grant, so no copy is made in its place. */
static void plan(struct pl_cohort *c, const struct pl_health *h, unsigned wanted)
{
    const struct pl_owned_state *is = &c->first->is;
    const uint64_t accepted = c->agreed->accepted, holders = pl_owned_holders(is);
    uint64_t serving = 0, unseen = 0;
    for (size_t i = 0; i < h->summary.members; i++) {
        const struct pl_health_vault *v = h->vault[i];
        serving |= (uint64_t)(v->error == PL_OK) << i;
        unseen |= (uint64_t)(!v->shown.listed || v->unwitnessed) << i;
    }
    if (is->state == PL_STATE_DELETED || pl_count_vaults(holders & accepted) >= wanted)
        return;
    c->unseen = unseen & ~holders;
    c->sources = holders & accepted & serving & ~is->unconfirmed & ~is->distrusted;
    c->targets = accepted & serving & ~holders;
    c->unagreed = !((holders & accepted) | c->unseen) ||
                  pl_count_vaults(accepted & pl_first_vaults(h->summary.members)) < wanted;
    const unsigned missing =
        wanted - least(wanted, pl_count_vaults((holders & accepted) | c->unseen));
    c->lacking = c->sources ? least(missing, pl_count_vaults(c->targets)) : 0;
}

/* A copy that its owner has frozen or deleted is as it should be. It counts as ready, so that one
 * owner's decision does not make the whole application unavailable. */
static void add_copy(struct pl_health *h, struct pl_health_entry *e, size_t i)
{
    const struct pl_owned_state *is = &e->cohort->first->is;
    struct pl_copy_health *c = pl_entry_add_copy(e, h->vault[i]);
    const bool seen = is->current >> i & 1 && c->vault->shown.listed;
    c->outdated = is->lagging >> i & 1;
    c->is->state = seen || c->outdated ? PL_COPY_ACTIVE : PL_COPY_UNKNOWN;
    c->recoverable = is->recoverable >> i & 1;
    c->backed_up = is->backed_up >> i & 1;
    pl_holder_fail(&c->holder, c->vault->error, c->vault->detail);
    if (is->lagging >> i & 1)
        pl_holder_fail(&c->holder, PL_FAIL(GRANT_OUTDATED), "it lacks its owner's newest grant");
    if (!(e->cohort->agreed->accepted >> i & 1))
        pl_holder_fail(&c->holder, PL_FAIL(GRANT_VAULT), "its owner does not accept this vault");
    if ((is->unconfirmed | is->distrusted) >> i & 1) {
        c->holder.frozen_by = is->unconfirmed >> i & 1 ? "restore" : "configuration";
        c->is->frozen_by = pl_freeze_cause_of(c->holder.frozen_by);
        pl_holder_fail(&c->holder, PL_FAIL(STATE), "it is frozen");
    }
}

static void add_to_totals(struct pl_owned_totals *totals, const struct pl_health_entry *e)
{
    const struct pl_cohort *c = e->cohort;
    const struct pl_owned_state *is = &c->first->is;
    const bool suspended = e->key.verdict == PL_VERDICT_OK && is->state != PL_STATE_ACTIVE;
    totals->count[suspended ? PL_VERDICT_SUSPENDED : e->key.verdict] += c->keys;
    totals->deleted += suspended && is->state == PL_STATE_DELETED ? c->keys : 0;
    totals->lagging += is->lagging ? c->keys : 0;
    totals->lacking += c->lacking ? c->keys : 0;
    totals->unagreed += c->unagreed ? c->keys : 0;
    totals->distrusted += is->distrusted ? c->keys : 0;
}

pl_err pl_cohort_assess(struct pl_health_entry **out, struct pl_health *h, struct pl_cohort *c,
                        struct pl_owned_totals *totals)
{
    const struct pl_owned_state *is = &c->first->is;
    PL_TRY(pl_entry_new(out, h, pl_health_text(h, "%s (data owners)", is->terms.app)));
    struct pl_health_entry *e = *out;
    pl_entry_set_kind(e, PL_KIND_REPLICAS, 1, least(is->terms.replicas, h->summary.members));
    if (!c->is_missing)
        plan(c, h, e->total);
    const uint64_t holders = is->current | is->lagging | c->unseen;
    c->totals = totals;
    e->cohort = c;
    PL_TRY(pl_entry_reserve(h, e, pl_count_vaults(holders)));
    PL_EACH_IN_SET(i, holders)
        add_copy(h, e, i);
    e->key.custody = pl_api_custody_word(pl_kind_row(e->kind)->custody);
    e->key.whole = true;
    e->key.prefers_threshold = false;
    e->key.repairable = is->lagging || c->lacking;
    if (is->lagging)
        pl_health_warn(h, e, "a copy lacks its owner's newest grant");
    pl_entry_conclude(h, e);
    if (is->state != PL_STATE_DELETED)
        pl_entry_check_backup(h, e);
    add_to_totals(totals, e);
    return PL_OK;
}

/* ---- Advice ---------------------------------------------------------------------------------- */

/* The number is the application's, so that all its cohorts share one piece of advice. */
static bool say(struct pl_problem *p, size_t keys, const char *text, const char *command)
{
    p->status = PL_HEALTH_DEGRADED;
    (void)snprintf(p->text, sizeof(p->text), "%zu %s %s", keys, keys == 1 ? "key has" : "keys have",
                   text);
    (void)snprintf(p->command, sizeof(p->command), "%s", command);
    return true;
}

bool pl_cohort_awaits_owners(struct pl_problem *p, const struct pl_cohort *c)
{
    if (c->first->is.distrusted)
        return say(p, c->totals->distrusted,
                   "been frozen by a change of the vaults' trust settings; each owner accepts that "
                   "with `pleiad grant amend --state active`",
                   "");
    return c->unagreed &&
           say(p, c->totals->unagreed,
               "too few vaults that the owner accepts; add a vault of an accepted build, or have "
               "each owner sign a new template with `pleiad grant amend --policy`",
               "");
}

static bool say_missing(struct pl_problem *p, const struct pl_cohort *c)
{
    const size_t lost = c->totals->count[PL_VERDICT_LOST];
    if (c->unseen)
        (void)snprintf(p->text, sizeof(p->text),
                       "some keys are only in vaults that do not serve; restart those vaults, "
                       "because replacing them loses the keys");
    else
        (void)snprintf(p->text, sizeof(p->text),
                       "%zu %s lost, because every vault that had a copy has left; unless a backup "
                       "has %s, tell the owners and run `pleiad repair --give-up --key '%s (data "
                       "owners)'`",
                       lost, lost == 1 ? "key is" : "keys are", lost == 1 ? "it" : "them",
                       c->first->is.terms.app);
    return true;
}

bool pl_cohort_problem(struct pl_problem *p, const struct pl_cohort *c)
{
    if (c->is_missing)
        return say_missing(p, c);
    if (c->first->is.unconfirmed)
        return false;
    if (c->first->is.lagging)
        return say(p, c->totals->lagging, "a copy without the owner's newest grant",
                   "pleiad repair --all");
    return c->lacking ? say(p, c->totals->lacking, "too few replicas", "pleiad repair --all")
                      : pl_cohort_awaits_owners(p, c);
}

/* ---- For callers of the library -------------------------------------------------------------- */

struct pl_owners_keys pl_inventory_owners(const struct pl_key_health *item)
{
    const struct pl_cohort *c = ((const struct pl_health_entry *)(const void *)item)->cohort;
    return c ? (struct pl_owners_keys){c->first->is.terms.app, c->totals->count}
             : (struct pl_owners_keys){0};
}

size_t pl_inventory_owners_deleted(const struct pl_key_health *item)
{
    const struct pl_cohort *c = ((const struct pl_health_entry *)(const void *)item)->cohort;
    return c ? c->totals->deleted : 0;
}

size_t pl_inventory_count_owned(const struct pl_health *h, bool sealed)
{
    size_t n = 0;
    for (size_t i = 0; i < h->owned.keys; i++)
        n += (h->owned.key[i]->is.terms.sealed != 0) == sealed;
    return n;
}

size_t pl_inventory_stranded(const struct pl_health *h, const struct pl_key_health *item,
                             const struct pl_vaults_change *change)
{
    const struct pl_health_entry *application = (const void *)item;
    const uint64_t members = pl_first_vaults(h->summary.members);
    uint64_t staying = members;
    size_t stranded = 0;
    if (!application->cohort)
        return 0;
    for (size_t i = 0; i < h->summary.members; i++)
        for (size_t k = 0; k < change->leaving; k++)
            if (pl_health_vault_of(h, change->leaves[k].vault_id) == h->vault[i])
                staying &= ~(UINT64_C(1) << i);
    PL_EACH_PART(e, application) {
        if (e->cohort->is_missing)
            continue;
        const struct pl_agreement *a = e->cohort->agreed;
        const struct pl_owned_state *is = &e->cohort->first->is;
        const uint64_t usable = a->accepted & (is->distrusted ? is->current : members);
        const bool may_move = a->profiles && !is->distrusted;
        const unsigned after =
            pl_count_vaults(usable & staying) +
            (may_move ? change->accepted(change->arg, a->profiles, is->terms.sealed) : 0);
        const unsigned wanted = least(e->total, pl_count_vaults(staying) + change->joining);
        if (is->state != PL_STATE_DELETED && after < least(wanted, pl_count_vaults(usable)))
            stranded += e->cohort->keys;
    }
    return stranded;
}
