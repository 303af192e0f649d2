/* The versions of keys: those that members lack, and how many remain. */
#include "client/inventory/health.h"
#include "threshold/terms.h"
#include "vault/version_limits.h"

#include <string.h>

static const char *range_text(struct pl_health *h, uint32_t first, uint32_t last)
{
    return first == last ? pl_health_text(h, "version %u", (unsigned)first)
                         : pl_health_text(h, "versions %u to %u", (unsigned)first, (unsigned)last);
}

/* A vault's list names no epoch, and a repair then finds out more. */
static uint32_t last_derived(const struct pl_health_entry *e, const struct pl_copy *c)
{
    for (size_t i = 0; !c->epoch && i < PL_DERIVED_EPOCHS; i++)
        if (e->plan.derived.range[i].epoch <= c->version)
            return e->plan.derived.range[i].last;
    return pl_derived_last(&e->plan.derived, c->epoch);
}

struct pl_reach pl_entry_reach(const struct pl_health_entry *e)
{
    const struct pl_copy *newest = pl_plan_newest_usable(&e->plan);
    if (!newest)
        return (struct pl_reach){0};
    const uint32_t held = newest->version;
    const uint32_t fresh = pl_fresh_after(&e->plan.fresh, held);
    const uint32_t derived = e->key.threshold ? last_derived(e, newest)
                             : fresh          ? fresh - 1
                                              : UINT32_MAX;
    return (struct pl_reach){held, derived > held ? derived : held};
}

static bool is_newer(const struct pl_copy_health *a, const struct pl_copy_health *b)
{
    return a->is->share.generation != b->is->share.generation
               ? a->is->share.generation > b->is->share.generation
               : a->is->version > b->is->version;
}

static bool takes_part(const struct pl_health_entry *e, const struct pl_copy_health *c)
{
    return c->is->version && (!e->key.threshold || c->is->share.member);
}

static void follow(struct pl_copy_health *c, const struct pl_copy_health *ahead)
{
    c->following = true;
    c->is->version = ahead->is->version;
    c->is->share.generation = ahead->is->share.generation;
    c->is->epoch = ahead->is->epoch;
    memcpy(c->is->share.membership, ahead->is->share.membership, sizeof(c->is->share.membership));
}

/* The vaults are not asked at one instant, and the record is read again after them. */
void pl_entry_level(struct pl_health_entry *e)
{
    const struct pl_copy_health *ahead = NULL;
    PL_EACH_HOLDER(c, e)
        ahead = takes_part(e, c) && (!ahead || is_newer(c, ahead)) ? c : ahead;
    if (!ahead)
        return;
    PL_EACH_HOLDER(c, e) {
        if (!takes_part(e, c) || c->is->share.generation + 1 < ahead->is->share.generation ||
            c->is->version + 1 < ahead->is->version)
            continue;
        if (is_newer(ahead, c))
            follow(c, ahead);
        e->in_progress |= c->following || c->is->share.voted;
        c->is->share.voted = false;
    }
    if (e->plan.version == ahead->is->version + 1) {
        e->in_progress = true;
        e->plan.version--;
        e->plan.derived = (struct pl_derived){0};
    }
}

void pl_health_judge_versions(struct pl_health *h, struct pl_health_entry *e)
{
    const struct pl_copy *newest = pl_plan_newest_usable(&e->plan);
    if (!newest)
        return;
    uint32_t version = newest->version;
    PL_EACH_HOLDER(c, e)
        if (c->is->version && c->is->version < version) {
            pl_holder_fail(&c->holder, PL_FAIL(REPLICA_LAGS), "it missed a rotation");
            e->members_lag = true;
        }
    const uint32_t derived = last_derived(e, newest);
    if (derived > version) {
        pl_health_warn(h, e, "%s must be derived again", range_text(h, version + 1, derived));
        e->unfinished = true;
        version = derived;
    }
    e->lost_versions = e->plan.version > version;
    if (e->lost_versions)
        pl_health_warn(h, e,
                       "its members have lost %s, although blobs of derived ones "
                       "may still open; only a newer backup can restore the rest",
                       range_text(h, version + 1, e->plan.version));
}

static bool is_nearly_spent(uint32_t used, uint32_t limit) { return 4 * used >= 3 * limit; }

/* From when all members let the oldest epoch go; 0 if one of them has not retired it. */
static int64_t droppable_from(const struct pl_health_entry *e)
{
    int64_t from_s = 0;
    PL_EACH_HOLDER(c, e) {
        if (c->epochs && !c->droppable_s)
            return 0;
        from_s = c->droppable_s > from_s ? c->droppable_s : from_s;
    }
    return from_s;
}

/* A key whose old versions are retired in time makes room by itself, and gets no note. */
static const char *say_room(struct pl_health *h, const struct pl_health_entry *e, uint32_t epochs,
                            uint32_t most)
{
    const int64_t from_s = droppable_from(e);
    char from[PL_TIME_LEN + 1];
    if (!from_s && is_nearly_spent(epochs, most))
        return pl_health_text(
            h,
            "%u of its versions are fresh ones, and it can have no more than %u of "
            "those; retire the old ones with `pleiad key rotate --min-version N`, "
            "which frees their room after seven days",
            (unsigned)epochs, (unsigned)most);
    if (epochs < most || from_s <= pl_clock_about(0).latest_s)
        return NULL;
    pl_time_format(from, from_s);
    return pl_health_text(
        h,
        "it has no room for a fresh version until %s; wait, or have the quorum "
        "approve `pleiad key rotate --fresh --out FILE`, which drops its oldest version for good",
        from);
}

static const char *say_remaining(struct pl_health *h, const struct pl_health_entry *e,
                                 const struct pl_copy_health *c)
{
    const enum pl_key_type type = pl_key_type_of(pl_span_str(e->key.type));
    const unsigned k = e->key.threshold;
    const uint32_t last = k ? PL_LIMIT_THRESHOLD_VERSIONS : pl_versions_max(type);
    if (is_nearly_spent(c->is->version, last))
        return pl_health_text(h,
                              "it is at version %u, and can have no more than %u; rotate it less "
                              "often, or move to a new key",
                              (unsigned)c->is->version, (unsigned)last);
    return k ? say_room(h, e, c->epochs, pl_threshold_versions_max(type, k, e->total)) : NULL;
}

void pl_health_last_versions(struct pl_health *h)
{
    for (size_t i = 0; i < h->entries; i++) {
        const struct pl_health_entry *e = h->entry[i];
        const struct pl_copy *c =
            e->key.item_class == PL_ITEM_KEY ? pl_plan_newest_usable(&e->plan) : NULL;
        const char *text = c && c->version > 1 && !e->ended
                               ? say_remaining(h, e, &e->copy[c - e->plan.copy])
                               : NULL;
        if (text)
            pl_health_note(h, e->key.name, "%s", text);
    }
}
