#include "integrations/locksmith/collector.h"

#include <string.h>

/* The shards that may be combined. The newest comes first, and is part of every subset tried. */
struct search {
    struct pl_ls_collector *collector;
    size_t n, holder[PL_LS_HOLDERS_MAX];
    const struct pl_ls_share *subset[PL_LS_HOLDERS_MAX];
    size_t size, attempts;
    bool found;
};

static pl_err try_subset(struct search *s)
{
    struct pl_ls_node account PL_CLEANUP(pl_ls_node_wipe) = {0};
    char fingerprint[PL_PGP_FINGERPRINT_TEXT];
    s->attempts++;
    pl_ls_interpolate(s->collector->root, 0, s->subset, s->size);
    PL_TRY(pl_ls_quorum_node(&account, s->collector->root));
    PL_TRY(pl_pgp_derived_fingerprint(fingerprint, &account, 0));
    s->found = strcmp(fingerprint, s->collector->bundle->fingerprint) == 0;
    return PL_OK;
}

/* Advances pick[1..size) to the next combination of 1..n-1. False after the last. */
static bool next_combination(size_t *pick, size_t size, size_t n)
{
    size_t i = size - 1;
    while (i > 0 && pick[i] == n - size + i)
        i--;
    if (i == 0)
        return false;
    for (pick[i]++; ++i < size;)
        pick[i] = pick[i - 1] + 1;
    return true;
}

static pl_err try_size(struct search *s, size_t size)
{
    size_t pick[PL_LS_HOLDERS_MAX] = {0};
    s->size = size;
    for (size_t i = 0; i < size; i++)
        pick[i] = i;
    do {
        for (size_t i = 0; i < size; i++)
            s->subset[i] = &s->collector->slot[s->holder[pick[i]]].share;
        PL_TRY(try_subset(s));
    } while (!s->found && s->attempts < PL_LS_SUBSETS_MAX && next_combination(pick, size, s->n));
    return PL_OK;
}

/* A V0 bundle may not state its threshold, so each one that a holder stated is tried. */
static pl_err search(struct search *s)
{
    bool tried[PL_LS_HOLDERS_MAX + 1] = {0};
    for (size_t i = 0; i < s->n && !s->found; i++) {
        size_t size = s->collector->slot[s->holder[i]].threshold;
        if (size <= s->n && !tried[size])
            PL_TRY(try_size(s, size));
        tried[size] = true;
    }
    return PL_OK;
}

static void finish(const struct search *s)
{
    struct pl_ls_collector *c = s->collector;
    uint8_t expected[PL_LS_ROOT_BYTES];
    for (size_t i = 0; i < s->n; i++) {
        const uint8_t *share = c->slot[s->holder[i]].share.bytes;
        pl_ls_interpolate(expected, share[0], s->subset, s->size);
        c->state[s->holder[i]] =
            pl_ct_eq(expected, share + 1, sizeof(expected)) ? PL_LS_USED : PL_LS_CORRUPT;
    }
    pl_wipe(expected, sizeof(expected));
    for (size_t i = 0; i < PL_LS_HOLDERS_MAX; i++) {
        pl_ls_share_wipe(&c->slot[i].share);
        if (c->state[i] == PL_LS_RECEIVED)
            c->state[i] = PL_LS_MISSING;
    }
}

static bool same_purpose(const struct pl_ls_collector *c, size_t holder,
                         const struct pl_ls_submission *s)
{
    return c->state[holder] == PL_LS_RECEIVED &&
           memcmp(c->slot[holder].purpose, s->purpose, sizeof(s->purpose)) == 0;
}

static pl_err check(const struct pl_ls_collector *c, size_t holder,
                    const struct pl_ls_submission *s)
{
    const struct pl_ls_bundle *b = c->bundle;
    const struct pl_ls_submission *earlier = &c->slot[holder];
    uint8_t hash[32];
    PL_LS_REQUIRE(s->share.bytes[0] == holder + 1, SHARD_CORRUPT,
                  "it is shard %d, but the signer holds shard %zu", s->share.bytes[0], holder + 1);
    PL_LS_REQUIRE(b->threshold ? s->threshold == b->threshold
                               : s->threshold >= 1 && s->threshold <= b->holders.n,
                  SHARD_CORRUPT, "it states the threshold %zu, which is not this bundle's",
                  s->threshold);
    pl_ls_share_hash(hash, &s->share);
    PL_LS_REQUIRE(!b->shardfile.hashes || pl_ct_eq(hash, b->shardfile.hash[holder], sizeof(hash)),
                  SHARD_CORRUPT, "its hash differs from the one in the bundle");
    pl_failure_clear();
    PL_REQUIRE(!same_purpose(c, holder, s) || earlier->threshold != s->threshold ||
                   !pl_ct_eq(earlier->share.bytes, s->share.bytes, sizeof(s->share.bytes)),
               SHARD_REPEATED);
    return PL_OK;
}

pl_err pl_ls_collector_add(size_t *remaining, struct pl_ls_collector *collector, size_t holder,
                           const struct pl_ls_submission *submission)
{
    struct search s = {.collector = collector, .n = 1, .holder = {holder}};
    PL_ASSERT(holder < collector->bundle->holders.n);
    PL_TRY(check(collector, holder, submission));
    collector->slot[holder] = *submission;
    collector->state[holder] = PL_LS_RECEIVED;
    for (size_t i = 0; i < collector->bundle->holders.n; i++)
        if (i != holder && same_purpose(collector, i, submission))
            s.holder[s.n++] = i;
    pl_err e = search(&s);
    collector->inconsistent = !s.found && s.n >= submission->threshold;
    if (s.found) {
        finish(&s);
        *remaining = 0;
        return PL_OK;
    }
    pl_wipe(collector->root, sizeof(collector->root));
    *remaining = collector->inconsistent ? 1 : submission->threshold - s.n;
    return e;
}

void pl_ls_collector_expire(struct pl_ls_collector *collector, int64_t before_s)
{
    for (size_t i = 0; i < PL_LS_HOLDERS_MAX; i++) {
        if (collector->state[i] == PL_LS_RECEIVED && collector->slot[i].time_s < before_s) {
            pl_wipe(&collector->slot[i], sizeof(collector->slot[i]));
            collector->state[i] = PL_LS_MISSING;
        }
    }
}
