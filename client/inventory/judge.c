/* The judgement of an item, from the copies that copies.c has assessed. It is pure. */
#include "client/inventory/holds.h"
#include "client/inventory/owners.h"
#include "client/place.h"
#include "private/holds.h"
#include "private/inventory.h"

#include <string.h>

struct assumption {
    const struct pl_place *without;
    size_t n;
    bool and_silent;
};

static bool is_left_out(const struct assumption *a, const struct pl_copy_health *c)
{
    return pl_place_find(a->without, a->n, c->vault->place.vault_id) != NULL;
}

static struct pl_tally count(const struct pl_health_entry *e, const struct assumption *a)
{
    struct pl_tally t = {0};
    PL_EACH_HOLDER(c, e) {
        const bool possible = pl_holder_shows_copy(c) || pl_holder_is_silent(c),
                   left_out = is_left_out(a, c);
        t.affected |= left_out && (possible || c->holder.ready);
        if (left_out || (a->and_silent && pl_holder_is_silent(c)))
            continue;
        t.possible += possible && !(c->following && a->n);
        t.ready += c->holder.ready;
        t.hidden += pl_holder_is_hidden(c) && c->vault->error == PL_OK;
        t.deleted += c->is->state == PL_COPY_DELETED;
        t.active += c->is->state == PL_COPY_ACTIVE;
        t.suspended +=
            c->is->frozen_by == PL_FROZEN_ON_REQUEST || c->is->frozen_by == PL_FROZEN_BY_RESHARE;
    }
    return t;
}

struct pl_tally pl_tally(const struct pl_health_entry *e)
{
    return count(e, &(struct assumption){0});
}

static bool needs_change(const struct pl_health_entry *e)
{
    return e->unfinished || e->undone ||
           (e->key.threshold && (e->plan.resharing || e->members_lag));
}

static enum pl_item_verdict verdict_of(const struct pl_health *h, const struct pl_health_entry *e,
                                       const struct pl_tally *t)
{
    /* A deleted copy can be restored for a while, but no removal may rely on that. */
    if (t->possible + (t->affected ? 0 : t->deleted) < e->need.to_survive)
        return PL_VERDICT_LOST;
    if (pl_plan_deletion(&e->plan))
        return PL_VERDICT_SUSPENDED;
    if (t->suspended && !t->active)
        return t->possible < e->total || needs_change(e) ? PL_VERDICT_DEGRADED
                                                         : PL_VERDICT_SUSPENDED;
    if (pl_inventory_is_frozen_by_hold(&e->key))
        return PL_VERDICT_DEGRADED;
    if (t->ready + t->hidden < e->need.to_use || h->witness_margin < 0)
        return PL_VERDICT_UNAVAILABLE;
    if (t->ready + t->hidden < e->total || *e->key.warning)
        return t->ready < e->need.to_use ? PL_VERDICT_UNKNOWN : PL_VERDICT_DEGRADED;
    return t->hidden ? PL_VERDICT_UNKNOWN : PL_VERDICT_OK;
}

/* Whether its deletion has missed only one vault, whose copy nobody wants. If that copy's hold
 * shows which vault it was, another one may be silent, as long as the deleted copies could restore
 * it. */
static bool is_unwanted(const struct pl_health_entry *e)
{
    const struct pl_tally t = pl_tally(e);
    bool serves = false;
    PL_EACH_HOLDER(c, e)
        serves |= pl_holder_shows_copy(c) && !c->is->held;
    return t.deleted > 1 && t.deleted + t.possible >= e->total &&
           (t.possible == 1 ||
            (pl_entry_missed_deletion(e) && !serves && t.deleted >= e->need.to_survive));
}

static struct pl_judgement judge_part(const struct pl_health *h, const struct pl_health_entry *e,
                                      const struct assumption *a)
{
    const struct pl_tally t = count(e, a);
    struct pl_judgement j = {.margin = (int)t.ready - (int)e->need.to_use};
    if (j.margin > 0 && j.margin > h->witness_margin)
        j.margin = h->witness_margin;
    if (e->damaged || e->ended) {
        j.verdict = e->ended ? PL_VERDICT_SUSPENDED : PL_VERDICT_UNKNOWN;
        return j;
    }
    j.verdict = verdict_of(h, e, &t);
    if (e->superseded) {
        j.verdict = j.verdict == PL_VERDICT_LOST ? j.verdict : PL_VERDICT_SUSPENDED;
        return j;
    }
    j.affected = t.affected;
    j.loses = t.affected && j.verdict == PL_VERDICT_LOST && e->key.verdict != PL_VERDICT_LOST &&
              !is_unwanted(e);
    j.owners_lost = j.loses && e->cohort ? e->cohort->keys : 0;
    j.only_unwraps =
        e->kind == PL_KIND_THRESHOLD_ENCRYPTION && j.margin < 0 && t.ready >= e->need.to_survive;
    return j;
}

bool pl_inventory_is_deleted(const struct pl_key_health *item)
{
    PL_EACH_PART(e, (const struct pl_health_entry *)item)
        if (e->ended || pl_plan_deletion(&e->plan) || (e->kv_key && e->kv_key->ended))
            return true;
    return false;
}

static bool is_worse(struct pl_judgement a, struct pl_judgement b)
{
    static const unsigned gravity[PL_VERDICTS] = {[PL_VERDICT_SUSPENDED] = 1,
                                                  [PL_VERDICT_DEGRADED] = 2,
                                                  [PL_VERDICT_UNKNOWN] = 3,
                                                  [PL_VERDICT_UNAVAILABLE] = 4,
                                                  [PL_VERDICT_LOST] = 5};
    return a.verdict == b.verdict ? a.margin < b.margin : gravity[a.verdict] > gravity[b.verdict];
}

static struct pl_judgement judgement_of(const struct pl_health_entry *e)
{
    return (struct pl_judgement){.verdict = e->key.verdict, .margin = e->key.margin};
}

void pl_entry_unite(struct pl_health_entry *item, struct pl_health_entry *parts)
{
    PL_ASSERT(parts);
    const struct pl_health_entry *weakest = parts;
    for (const struct pl_health_entry *e = parts; e; e = e->next)
        if (is_worse(judgement_of(e), judgement_of(weakest)) &&
            (e->kind != PL_KIND_RECORD || e->key.verdict != weakest->key.verdict))
            weakest = e;
    *item = *weakest;
    item->parts = parts;
    item->next = NULL;
    PL_EACH_PART(e, item) {
        item->key.repairable |= e->key.repairable;
        item->key.not_backed_up |= e->key.not_backed_up;
    }
}

struct pl_judgement pl_inventory_judge(const struct pl_health *h, const struct pl_key_health *item,
                                       const struct pl_place *without, size_t n, bool and_silent)
{
    const struct assumption a = {without, n, and_silent};
    const struct pl_health_entry *e = (const void *)item;
    struct pl_judgement all = judge_part(h, e->parts ? e->parts : e, &a);
    for (e = e->parts ? e->parts->next : NULL; e; e = e->next) {
        const struct pl_judgement j = judge_part(h, e, &a);
        all.verdict = is_worse(j, all) ? j.verdict : all.verdict;
        all.margin = j.margin < all.margin ? j.margin : all.margin;
        all.affected |= j.affected;
        all.loses |= j.loses;
        all.owners_lost += j.owners_lost;
    }
    return all;
}

/* A tracked item has no wanted state. If fewer copies are frozen, an unfreeze may have missed them.
 */
bool pl_entry_missed_freeze(const struct pl_health_entry *e)
{
    const struct pl_tally t = pl_tally(e);
    return e->label && t.active && t.suspended > t.active;
}

bool pl_entry_is_mostly_frozen(const struct pl_health_entry *e)
{
    const struct pl_tally t = pl_tally(e);
    return t.active && 2 * t.suspended > e->key.holders;
}
