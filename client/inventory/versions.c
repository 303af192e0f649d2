/* The versions of keys: those that members lack, and how many remain. */
#include "client/inventory/health.h"
#include "threshold/terms.h"
#include "vault/version_limits.h"

#include <string.h>

/* The copy with the newest version that enough copies have to use the key; or NULL. */
static const struct pl_copy_health *newest_usable(const struct pl_health_entry *e)
{
    const struct pl_copy_health *best = NULL;
    PL_EACH_HOLDER(c, e) {
        unsigned have = 0;
        PL_EACH_HOLDER(other, e)
            have += other->holder.version >= c->holder.version;
        if (have >= e->need.to_survive && c->holder.version > (best ? best->holder.version : 0))
            best = c;
    }
    return best;
}

static const char *range_text(struct pl_health *h, uint32_t first, uint32_t last)
{
    return first == last ? pl_health_text(h, "version %u", (unsigned)first)
                         : pl_health_text(h, "versions %u to %u", (unsigned)first, (unsigned)last);
}

/* A vault's list names no epoch, and a repair then finds out more. */
static uint32_t last_derived(const struct pl_health_entry *e, const struct pl_copy_health *c)
{
    for (size_t i = 0; !c->share.epoch && i < PL_DERIVED_EPOCHS; i++)
        if (e->derived.range[i].epoch <= c->holder.version)
            return e->derived.range[i].last;
    return pl_derived_last(&e->derived, c->share.epoch);
}

struct pl_reach pl_entry_reach(const struct pl_health_entry *e)
{
    const struct pl_copy_health *newest = newest_usable(e);
    if (!newest)
        return (struct pl_reach){0};
    const uint32_t held = newest->holder.version;
    const uint32_t derived = e->key.threshold ? last_derived(e, newest) : UINT32_MAX;
    return (struct pl_reach){held, derived > held ? derived : held};
}

static bool is_newer(const struct pl_copy_health *a, const struct pl_copy_health *b)
{
    return a->share.generation != b->share.generation ? a->share.generation > b->share.generation
                                                      : a->holder.version > b->holder.version;
}

static bool takes_part(const struct pl_health_entry *e, const struct pl_copy_health *c)
{
    return c->holder.version && (!e->key.threshold || c->share.member);
}

static void follow(struct pl_copy_health *c, const struct pl_copy_health *ahead)
{
    c->following = true;
    c->holder.version = ahead->holder.version;
    c->share.generation = ahead->share.generation;
    c->share.epoch = ahead->share.epoch;
    memcpy(c->share.membership, ahead->share.membership, sizeof(c->share.membership));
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
        if (!takes_part(e, c) || c->share.generation + 1 < ahead->share.generation ||
            c->holder.version + 1 < ahead->holder.version)
            continue;
        if (is_newer(ahead, c))
            follow(c, ahead);
        e->in_progress |= c->following || c->share.voted;
        c->share.voted = false;
    }
    if (e->wanted_version == ahead->holder.version + 1) {
        e->in_progress = true;
        e->wanted_version--;
        e->derived = (struct pl_derived){0};
    }
}

void pl_health_judge_versions(struct pl_health *h, struct pl_health_entry *e)
{
    const struct pl_copy_health *newest = newest_usable(e);
    if (!newest)
        return;
    uint32_t version = newest->holder.version;
    PL_EACH_HOLDER(c, e)
        if (c->holder.version && c->holder.version < version) {
            pl_holder_fail(&c->holder, PL_FAIL(REPLICA_LAGS), "it missed a rotation");
            e->key.repairable = true;
        }
    const uint32_t derived = last_derived(e, newest);
    if (derived > version) {
        pl_health_warn(
            h, e,
            pl_health_text(h, "%s must be derived again", range_text(h, version + 1, derived)));
        e->key.repairable = e->unfinished = true;
        version = derived;
    }
    e->lost_versions = e->wanted_version > version;
    if (e->lost_versions)
        pl_health_warn(h, e,
                       pl_health_text(h,
                                      "its members have lost %s, although blobs of derived ones "
                                      "may still open; only a newer backup can restore the rest",
                                      range_text(h, version + 1, e->wanted_version)));
}

static bool is_nearly_spent(uint32_t used, uint32_t limit) { return 4 * used >= 3 * limit; }

static const char *say_remaining(struct pl_health *h, const struct pl_health_entry *e,
                                 const struct pl_copy_health *c)
{
    const enum pl_key_type type = pl_key_type_of(pl_span_str(e->key.type));
    const unsigned k = e->key.threshold;
    const uint32_t last = k ? pl_threshold_last_version(type) : pl_versions_max(type);
    const uint32_t epochs = k ? pl_threshold_versions_max(type, k, e->total) : last;
    if (is_nearly_spent(c->holder.version, last))
        return pl_health_text(h, "it is at version %u, and can have no more than %u",
                              (unsigned)c->holder.version, (unsigned)last);
    if (is_nearly_spent(c->share.epochs, epochs))
        return pl_health_text(
            h, "%u of its versions are fresh ones, and it can have no more than %u of those",
            (unsigned)c->share.epochs, (unsigned)epochs);
    return NULL;
}

void pl_health_last_versions(struct pl_health *h, pl_health_warning *warn, void *arg)
{
    for (size_t i = 0; i < h->entries; i++) {
        const struct pl_health_entry *e = h->entry[i];
        const struct pl_copy_health *c = e->key.item_class == PL_ITEM_KEY ? newest_usable(e) : NULL;
        const char *text = c && c->holder.version > 1 && !e->ended ? say_remaining(h, e, c) : NULL;
        if (text)
            warn(arg, e->key.name,
                 pl_health_text(h, "%s; rotate it less often, or move to a new key", text));
    }
}
