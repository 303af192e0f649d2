/* The subkeys of an encryption key. Each travels and is stored as a seed, and has one sender.
 *
 * For a new version, a dealing has the hash of each subkey that its dealer generates. In both kinds
 * of ceremony it then has a vec for each member: sealed to it, the seeds that it gets from this
 * dealer, for one version after another. The vec is empty if there are none. */
#include "vault/member/ceremony.h"

#include <string.h>

static bool holds(const struct pl_subkey_layout *layout, unsigned member, unsigned subkey)
{
    return layout->holders[subkey] & pl_member(member);
}

pl_err pl_subkeys_load(struct pl_subkeys *out, const struct pl_subkey_layout *layout,
                       unsigned member, struct pl_span secret)
{
    struct pl_rd seeds = pl_rd(secret);
    out->layout = *layout;
    out->member = member;
    for (unsigned i = 0; i < layout->count; i++) {
        if (!holds(layout, member, i))
            continue;
        const struct pl_span seed = pl_rd_bytes(&seeds, SUBKEY_SEED_BYTES);
        PL_REQUIRE(!seeds.bad, THRESHOLD_SHARE);
        pl_subkey_expand(out->subkey[i], seed.p);
    }
    return PL_OK;
}

/* ---- Who sends what ------------------------------------------------------------------------- */

struct transfer {
    struct pl_subkey_layout layout;
    uint8_t sender[PL_SUBKEYS_MAX];
    bool generates;
    uint32_t versions;
};

/* The dealers that hold a subkey take turns. Any k of them hold all. */
static pl_err plan(struct transfer *out, const struct ceremony *c, uint32_t old_versions)
{
    PL_TRY(pl_subkey_layout(&out->layout, c->terms.k, c->terms.n));
    out->generates = c->terms.m.kind != PL_API_CEREMONY_RESHARE;
    out->versions = out->generates ? 1 : old_versions;
    for (unsigned i = 0; i < out->layout.count; i++) {
        pl_member_set able = out->layout.holders[i] & c->terms.dealers;
        PL_REQUIRE(able, RESHARE_QUORUM);
        for (unsigned skipped = i % pl_members_count(able); skipped > 0; skipped--)
            able &= able - 1;
        out->sender[i] = (uint8_t)(__builtin_ctz(able) + 1);
    }
    return PL_OK;
}

static bool receives(const struct transfer *x, const struct ceremony *c, unsigned member)
{
    return x->generates || !pl_terms_member(&c->terms, member)->dealer;
}

/* ---- Dealing -------------------------------------------------------------------------------- */

/* Returns, in the arena, this dealer's seeds of each version that it sends, as a version's secret
 * has them. Of a new version, only those that it sends are used. */
static pl_err own_seeds(uint8_t **out, size_t each, const struct transfer *x,
                        const struct pl_turn *t, const struct pl_env *env)
{
    const struct ceremony *c = t->ceremony;
    const struct version_seal at = {env->crypto, env->keys, t->record->handle};
    struct key_version v;
    *out = pl_arena_take(env->secrets, each * x->versions);
    PL_REQUIRE(*out, NO_MEMORY);
    if (x->generates)
        return pl_round_secret(*out, each, env, &c->round, PL_ARR(c->id));
    for (uint32_t number = 1; number <= x->versions; number++) {
        PL_TRY(pl_member_epoch(&v, t->record, &c->member, number));
        PL_REQUIRE(pl_version_secret_bytes(&v) == each, THRESHOLD_SHARE);
        PL_TRY(pl_version_open(*out + (number - 1) * each, &at, &v));
    }
    return PL_OK;
}

static pl_err deal_to(struct pl_wr *out, const struct transfer *x, const struct pl_turn *t,
                      const struct pl_env *env, unsigned member, struct pl_span seeds)
{
    struct pl_wr sealed PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_BODY_BYTES);
    const unsigned self = (unsigned)t->ceremony->self->dealer;
    const size_t mark = pl_arena_mark(env->secrets);
    uint8_t *room = pl_arena_take(env->secrets, seeds.n);
    PL_REQUIRE(room, NO_MEMORY);
    struct pl_wr plain = pl_wr_fixed(room, seeds.n);
    for (struct pl_rd in = pl_rd(seeds); receives(x, t->ceremony, member) && pl_rd_left(&in);)
        for (unsigned i = 0; i < x->layout.count; i++) {
            const struct pl_span seed =
                pl_rd_bytes(&in, holds(&x->layout, self, i) ? SUBKEY_SEED_BYTES : 0);
            if (x->sender[i] == self && holds(&x->layout, member, i))
                pl_wr_bytes(&plain, seed);
        }
    PL_TRY(plain.n ? pl_channel_seal(&sealed, t, env, member, pl_wr_span(&plain)) : PL_OK);
    pl_wr_vec(out, pl_wr_span(&sealed));
    pl_arena_release(env->secrets, mark);
    return PL_OK;
}

static pl_err deal(struct pl_wr *out, const struct pl_turn *t, const struct pl_env *env)
{
    const struct ceremony *c = t->ceremony;
    const unsigned self = (unsigned)c->self->dealer;
    const size_t each = (size_t)pl_subkeys_held(c->terms.k, c->terms.n) * SUBKEY_SEED_BYTES;
    struct transfer x;
    uint8_t *seeds = NULL, hash[PL_SHA256_BYTES];
    PL_TRY(plan(&x, c, c->member.of.epochs));
    PL_TRY(own_seeds(&seeds, each, &x, t, env));
    for (size_t i = 0, held = 0; x.generates && i < x.layout.count; i++) {
        if (x.sender[i] == self) {
            PL_TRY(pl_subkey_seed_hash(env->crypto, hash, seeds + held * SUBKEY_SEED_BYTES));
            pl_wr_bytes(out, PL_ARR(hash));
        }
        held += holds(&x.layout, self, (unsigned)i);
    }
    for (unsigned member = 1; member <= c->terms.present; member++)
        PL_TRY(deal_to(out, &x, t, env, member, pl_span(seeds, each * x.versions)));
    return PL_OK;
}

/* ---- Receiving ------------------------------------------------------------------------------ */

struct inbox {
    uint8_t hash[PL_SUBKEYS_MAX][PL_SHA256_BYTES]; /* of a new version's subkeys */
    struct pl_rd seeds[PL_MEMBERS_MAX];            /* from each dealer */
};

static pl_err open_dealing(struct inbox *box, const struct transfer *x, const struct pl_turn *t,
                           const struct pl_env *env, unsigned dealer)
{
    const struct ceremony *c = t->ceremony;
    struct pl_rd in = pl_rd(pl_without_signature(c->m.dealings.v[c->terms.dealer_at[dealer - 1]]));
    struct pl_span sealed = {0}, plain = {0};
    for (unsigned i = 0; x->generates && i < x->layout.count; i++)
        if (x->sender[i] == dealer)
            pl_rd_copy(&in, box->hash[i], PL_SHA256_BYTES);
    for (unsigned member = 1; member <= c->terms.present; member++) {
        const struct pl_span part = pl_rd_vec(&in, PL_LIMIT_BODY_BYTES);
        sealed = member == c->self->member ? part : sealed;
    }
    PL_REQUIRE(pl_rd_end(&in) == PL_OK, DKG_DEALING);
    PL_TRY(sealed.n ? pl_channel_open(&plain, t, env, dealer, sealed) : PL_OK);
    box->seeds[dealer - 1] = pl_rd(plain);
    return PL_OK;
}

/* `hashes` is the list that all members certify, or that k of them have confirmed. */
static pl_err take_version(struct received *out, struct inbox *box, const struct transfer *x,
                           struct pl_turn *t, const struct pl_env *env, const uint8_t *hashes)
{
    const struct ceremony *c = t->ceremony;
    for (unsigned i = 0; i < x->layout.count; i++) {
        uint8_t hash[PL_SHA256_BYTES];
        if (!holds(&x->layout, (unsigned)c->self->member, i))
            continue;
        struct pl_rd *from = &box->seeds[x->sender[i] - 1];
        const struct pl_span seed = pl_rd_bytes(from, SUBKEY_SEED_BYTES);
        PL_TRY(from->bad ? PL_OK : pl_subkey_seed_hash(env->crypto, hash, seed.p));
        if (from->bad || memcmp(hash, hashes + (size_t)i * sizeof(hash), sizeof(hash)) != 0)
            return pl_ceremony_blame(t, c->terms.dealer_at[x->sender[i] - 1], PL_FAIL(DKG_SHARE));
        pl_wr_bytes(&out->secrets, seed);
    }
    return PL_OK;
}

/* They end an epoch's public bytes. */
static const uint8_t *hashes_of(const struct pl_membership *m, uint32_t epoch)
{
    const struct pl_span pub = pl_membership_version(m, epoch).pub;
    return pub.p + pub.n - (size_t)pl_subkey_count(m->k, m->n) * PL_SHA256_BYTES;
}

static pl_err receive(struct received *out, struct pl_turn *t, const struct pl_env *env)
{
    const struct ceremony *c = t->ceremony;
    struct transfer x;
    struct inbox box = {0};
    PL_TRY(plan(&x, c, c->old.epochs));
    pl_wr_bytes(&out->body, c->old.body);
    if (!receives(&x, c, (unsigned)c->self->member))
        return PL_OK;
    for (unsigned i = 1; i <= c->terms.n; i++)
        if (c->terms.dealers & pl_member(i))
            PL_TRY(
                pl_ceremony_blame(t, c->terms.dealer_at[i - 1], open_dealing(&box, &x, t, env, i)));
    for (uint32_t number = 1; !x.generates && number <= x.versions; number++)
        PL_TRY(take_version(out, &box, &x, t, env, hashes_of(&c->old, number)));
    if (!x.generates)
        return PL_OK;
    pl_wr_be64(&out->body, (uint64_t)c->terms.m.date);
    pl_wr_bytes(&out->body, pl_span(box.hash, (size_t)x.layout.count * PL_SHA256_BYTES));
    return take_version(out, &box, &x, t, env, (const uint8_t *)box.hash);
}

const struct scheme pl_scheme_subkeys = {pl_channel_offer, deal, receive, NULL};
