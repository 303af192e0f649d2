/* The shares of a signing key. A ceremony runs COCKTAIL-DKG once for a new epoch, and once for
 * each epoch that it reshares. A dealing is the concatenation of those runs' dealings. */
#include "threshold/dkg.h"
#include "vault/member/ceremony.h"

#include <string.h>

/* Secret. */
struct run {
    uint8_t entropy[PL_THRESHOLD_ENTROPY_BYTES];
    struct pl_scalar secret;
    struct pl_point public_key;
    struct pl_threshold_key old;
    struct pl_threshold_share share;
    struct pl_dkg dkg;
    struct pl_dkg_received received;
};

pl_err pl_share_load(struct pl_threshold_share *out, const struct member *member,
                     struct pl_span secret)
{
    PL_REQUIRE(secret.n == PL_SCALAR_BYTES, THRESHOLD_SHARE);
    out->member = member->number;
    return pl_scalar_read(&out->secret, secret.p);
}

/* *out lies in the arena. */
static pl_err new_run(struct run **out, const struct ceremony *c, const struct pl_env *env)
{
    struct run *r = *out = (void *)pl_arena_take(env->secrets, sizeof(*r));
    PL_REQUIRE(r, NO_MEMORY);
    PL_TRY(pl_round_secret(r->entropy, sizeof(r->entropy), env, &c->round, PL_LIT("ceremony key")));
    pl_dkg_ceremony_key(&r->secret, &r->public_key, r->entropy);
    return PL_OK;
}

static pl_err offer(struct pl_wr *out, const struct ceremony *c, const struct pl_env *env)
{
    struct run *r = NULL;
    const size_t mark = pl_arena_mark(env->secrets);
    PL_TRY(new_run(&r, c, env));
    pl_wr_bytes(out, PL_ARR(r->public_key.bytes));
    pl_arena_release(env->secrets, mark);
    return pl_wr_end(out);
}

static bool reshares(const struct ceremony *c)
{
    return c->terms.m.kind == PL_API_CEREMONY_RESHARE;
}

/* For a reshare, r->old is the sharing of this version. */
static pl_err start(struct run *r, const struct ceremony *c, const struct pl_env *env,
                    uint32_t version)
{
    uint8_t session[sizeof(c->id) + sizeof(version)];
    struct pl_wr w = pl_wr_fixed(session, sizeof(session));
    struct pl_dkg_terms terms = {.session = PL_ARR(session),
                                 .k = c->terms.k,
                                 .n = c->terms.present,
                                 .point_check = env->point_check};
    pl_wr_bytes(&w, PL_ARR(c->id));
    pl_wr_be32(&w, version);
    for (size_t i = 0; i < c->terms.m.participants.n; i++) {
        const struct pl_api_participant *p = &c->terms.m.participants.v[i];
        if (p->member)
            memcpy(terms.member_key[p->member - 1], c->offer[i].key.p, PL_POINT_BYTES);
        if (p->dealer && reshares(c))
            memcpy(terms.dealer_key[p->dealer - 1], c->offer[i].key.p, PL_POINT_BYTES);
    }
    if (reshares(c)) {
        terms.old = &r->old;
        terms.dealers = c->terms.dealers;
        terms.owners_approved = c->terms.m.has_absent;
    }
    return pl_dkg_start(&r->dkg, &terms);
}

static pl_err load_epoch(struct run *r, const struct pl_turn *t, const struct pl_env *env,
                         uint32_t epoch)
{
    const struct member *member = &t->ceremony->member;
    const size_t mark = pl_arena_mark(env->secrets);
    struct key_version v;
    struct pl_span secret;
    PL_TRY(pl_member_epoch(&v, t->record, member, epoch));
    pl_threshold_key_load(&r->old, member->of.n, v.pub);
    PL_TRY(pl_member_open(&secret, env, t->record, &v));
    PL_TRY(pl_share_load(&r->share, member, secret));
    pl_arena_release(env->secrets, mark);
    return PL_OK;
}

static pl_err deal(struct pl_wr *out, const struct pl_turn *t, const struct pl_env *env)
{
    const struct ceremony *c = t->ceremony;
    const uint32_t runs = reshares(c) ? c->member.of.epochs : 1;
    struct run *r = NULL;
    PL_TRY(new_run(&r, c, env));
    for (uint32_t i = 1; i <= runs; i++) {
        PL_TRY(reshares(c) ? load_epoch(r, t, env, i) : PL_OK);
        PL_TRY(start(r, c, env, i));
        PL_TRY(pl_dkg_deal(out, &r->dkg, &r->secret, reshares(c) ? &r->share : NULL, PL_LIT("")));
    }
    return PL_OK;
}

static void append(struct received *out, int64_t created_s, const struct pl_threshold_key *key,
                   const struct pl_threshold_share *share)
{
    pl_wr_be64(&out->body, (uint64_t)created_s);
    pl_wr_bytes(&out->body, pl_span(key->commitment, key->k * sizeof(*key->commitment)));
    pl_wr_bytes(&out->secrets, PL_ARR(share->secret.bytes));
}

/* Run i of `runs`, counted from 1. */
static pl_err receive_run(struct run *r, struct pl_turn *t, const struct pl_env *env, uint32_t i,
                          uint32_t runs)
{
    const struct ceremony *c = t->ceremony;
    struct pl_dkg_dealings in = {0};
    pl_member_set faulty = 0;
    PL_TRY(start(r, c, env, i));
    const size_t each = pl_dkg_dealing_bytes(&r->dkg);
    for (size_t at = 0; at < c->m.dealings.n; at++) {
        const uint64_t dealer = c->terms.m.participants.v[at].dealer;
        if (!dealer)
            continue;
        const struct pl_span all = pl_without_signature(c->m.dealings.v[at]);
        if (all.n != runs * each)
            return pl_ceremony_blame(t, at, PL_FAIL(DKG_DEALING));
        in.dealing[dealer - 1] = pl_span_sub(all, (i - 1) * each, each);
    }
    const pl_err e = pl_dkg_receive(&r->received, &r->dkg, &faulty, &r->secret, &in);
    return faulty ? pl_ceremony_blame(t, c->terms.dealer_at[__builtin_ctz(faulty)], e) : e;
}

static pl_err read_old_sharing(struct run *r, const struct pl_membership *old, struct pl_span pub)
{
    uint8_t encoded[PL_THRESHOLD_KEY_MAX];
    struct pl_wr w = pl_wr_fixed(encoded, sizeof(encoded));
    pl_wr_u8(&w, (uint8_t)old->k);
    pl_wr_u8(&w, (uint8_t)old->n);
    pl_wr_bytes(&w, pub);
    return pl_threshold_key_read(&r->old, pl_wr_span(&w));
}

static pl_err receive(struct received *out, struct pl_turn *t, const struct pl_env *env)
{
    const struct ceremony *c = t->ceremony;
    const uint32_t runs = reshares(c) ? c->old.epochs : 1;
    struct run *r = NULL;
    PL_TRY(new_run(&r, c, env));
    if (!reshares(c))
        pl_wr_bytes(&out->body, c->old.body);
    for (uint32_t i = 1; i <= runs; i++) {
        struct pl_public_version v = {.created_s = c->terms.m.date};
        if (reshares(c)) {
            v = pl_membership_version(&c->old, i);
            PL_TRY(read_old_sharing(r, &c->old, v.pub));
        }
        PL_TRY(receive_run(r, t, env, i, runs));
        append(out, v.created_s, &r->dkg.key, &r->received.share);
    }
    return PL_OK;
}

const struct scheme pl_scheme_shares = {offer, deal, receive, NULL};

/* ---- An imported key ------------------------------------------------------------------------ */

/* The terms have the commitments, so all members certify the same sharing. */
static pl_err receive_imported(struct received *out, struct pl_turn *t, const struct pl_env *env)
{
    const struct ceremony *c = t->ceremony;
    struct pl_threshold_share *share = (void *)pl_arena_take(env->secrets, sizeof(*share));
    struct pl_threshold_key key;
    struct pl_span plain;
    PL_REQUIRE(share, NO_MEMORY);
    PL_TRY(pl_threshold_key_read(&key, c->terms.m.sharing));
    PL_REQUIRE(key.k == c->terms.k && key.n == c->terms.present, DKG_DEALING);
    PL_TRY(
        pl_channel_open(&plain, t, env, 0, c->m.dealings.v[c->self - c->terms.m.participants.v]));
    PL_REQUIRE(plain.n == PL_SCALAR_BYTES, DKG_SHARE);
    PL_TRY(pl_threshold_share_read(share, &key, (unsigned)c->self->member, plain.p));
    append(out, c->terms.m.date, &key, share);
    return PL_OK;
}

const struct scheme pl_scheme_imported = {pl_channel_offer, NULL, receive_imported, NULL};
