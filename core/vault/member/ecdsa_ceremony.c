/* The ceremonies of a P-256 key (docs/review/protocols/ecdsa.md). A ceremony has one run for a new
 * epoch, or one for each epoch that it reshares. Runs are counted from 1.
 *
 * A dealing has the points F0 and F1 of each run, followed by a vec for each member that is
 * present. That vec is one box, sealed to the member, with its share of each run. An importing
 * machine names its points in the terms, and sends each member only that member's box.
 *
 * COCKTAIL-DKG cannot serve here. Its last dealer sees the others' points before it chooses its
 * own, and with ECDSA it could then choose a key for which it has a signature. */
#include "threshold/ecdsa_sharing.h"
#include "vault/member/ceremony.h"

#include <string.h>

/* Secret, and in the arena. */
struct work {
    struct pl_p256_math *math;
    struct pl_ecdsa_line line;
    struct pl_ecdsa_share dealt, sum;
    uint8_t pair_secret[PL_X25519_BYTES];
    uint8_t agreed[PL_ECDSA_MEMBERS_MAX][PL_X25519_BYTES]; /* with each other member */
};

static pl_err work_begin(struct work **out, const struct pl_env *env)
{
    *out = (void *)pl_arena_take(env->secrets, sizeof(**out));
    PL_REQUIRE(*out, NO_MEMORY);
    return pl_p256_math_begin(&(*out)->math, env->crypto);
}

static void work_end(struct work **w)
{
    if (!*w)
        return;
    pl_p256_math_end(&(*w)->math);
    pl_wipe(*w, sizeof(**w));
}

static bool reshares(const struct ceremony *c)
{
    return c->terms.m.kind == PL_API_CEREMONY_RESHARE;
}

/* ---- The secrets of one opening ------------------------------------------------------------- */

struct coefficient_name {
    const struct pl_env *env;
    const struct round *round;
    uint32_t run;
    uint8_t degree;
};

static pl_err coefficient_candidate(uint8_t out[static PL_P256_PRIV_BYTES], uint8_t counter,
                                    const void *arg)
{
    const struct coefficient_name *name = arg;
    uint8_t label[16];
    struct pl_wr w = pl_wr_fixed(label, sizeof(label));
    pl_wr_str(&w, "ecdsa line");
    pl_wr_be32(&w, name->run);
    pl_wr_u8(&w, name->degree);
    pl_wr_u8(&w, counter);
    PL_TRY(pl_wr_end(&w));
    return pl_round_secret(out, PL_P256_PRIV_BYTES, name->env, name->round, pl_wr_span(&w));
}

static pl_err derive_line(struct work *w, const struct ceremony *c, const struct pl_env *env,
                          uint32_t run)
{
    for (uint8_t degree = 0; degree < (uint8_t)PL_ECDSA_THRESHOLD; degree++)
        PL_TRY(pl_ecdsa_derive_scalar(w->math, &w->line.coefficient[degree], coefficient_candidate,
                                      &(struct coefficient_name){env, &c->round, run, degree}));
    return PL_OK;
}

static pl_err derive_pair_secret(struct work *w, const struct ceremony *c, const struct pl_env *env)
{
    return pl_round_secret(w->pair_secret, sizeof(w->pair_secret), env, &c->round,
                           PL_LIT("ecdsa pair"));
}

/* ---- Open ----------------------------------------------------------------------------------- */

static pl_err offer(struct pl_wr *out, const struct ceremony *c, const struct pl_env *env)
{
    struct work *w PL_CLEANUP(work_end) = NULL;
    uint8_t pair_public[PL_X25519_BYTES], promise[PL_ECDSA_PROMISE_BYTES] = {0};
    struct pl_ecdsa_points points;
    PL_TRY(work_begin(&w, env));
    PL_TRY(derive_pair_secret(w, c, env));
    PL_TRY(pl_x25519_public(pair_public, w->pair_secret));
    if (c->self->dealer && !reshares(c)) {
        PL_TRY(derive_line(w, c, env, 1));
        PL_TRY(pl_ecdsa_line_points(w->math, &points, &w->line));
        PL_TRY(pl_ecdsa_promise(promise, c->terms.sha256, (unsigned)c->self->dealer, &points));
    }
    pl_wr_bytes(out, PL_ARR(pair_public));
    pl_wr_bytes(out, PL_ARR(promise));
    return pl_channel_offer(out, c, env);
}

/* ---- Deal ----------------------------------------------------------------------------------- */

static pl_err load_old_share(struct pl_p256_scalar *out, const struct pl_turn *t,
                             const struct pl_env *env, uint32_t epoch)
{
    const struct member *member = &t->ceremony->member;
    const size_t mark = pl_arena_mark(env->secrets);
    struct key_version v;
    struct pl_span secret;
    PL_TRY(pl_member_epoch(&v, t->record, member, epoch));
    PL_TRY(pl_member_open(&secret, env, t->record, &v));
    PL_REQUIRE(secret.n == pl_ecdsa_secret_bytes(pl_membership_present(&member->of)),
               THRESHOLD_SHARE);
    memcpy(out->bytes, secret.p, sizeof(out->bytes));
    pl_arena_release(env->secrets, mark);
    return PL_OK;
}

/* A member gets a single box, because a second would repeat the channel's entropy. */
static pl_err deal(struct pl_wr *out, const struct pl_turn *t, const struct pl_env *env)
{
    struct work *w PL_CLEANUP(work_end) = NULL;
    const struct ceremony *c = t->ceremony;
    const size_t runs = reshares(c) ? c->member.of.epochs : 1;
    PL_TRY(work_begin(&w, env));
    struct pl_p256_scalar *shares = /* each member's, for all runs */
        (void *)pl_arena_take(env->secrets, c->terms.present * runs * sizeof(*shares));
    PL_REQUIRE(shares, NO_MEMORY);
    for (uint32_t run = 1; run <= runs; run++) {
        struct pl_ecdsa_points points;
        PL_TRY(derive_line(w, c, env, run));
        if (reshares(c))
            PL_TRY(load_old_share(&w->line.coefficient[0], t, env, run));
        PL_TRY(pl_ecdsa_line_points(w->math, &points, &w->line));
        pl_wr_bytes(out, pl_span(&points, sizeof(points)));
        for (unsigned i = 1; i <= c->terms.present; i++)
            PL_TRY(pl_ecdsa_line_share(w->math, &shares[(i - 1) * runs + run - 1], &w->line, i));
    }
    for (unsigned i = 1; i <= c->terms.present; i++)
        PL_TRY(pl_channel_seal_vec(out, t, env, i,
                                   pl_span(&shares[(i - 1) * runs], runs * sizeof(*shares))));
    return PL_OK;
}

/* ---- Certify -------------------------------------------------------------------------------- */

/* What one dealer has for this member, for all runs. The shares lie in the arena. */
struct dealing {
    struct pl_span points, shares;
};

static pl_err open_dealing(struct dealing *out, const struct pl_turn *t, const struct pl_env *env,
                           unsigned dealer, size_t runs)
{
    const struct ceremony *c = t->ceremony;
    struct pl_rd in = pl_rd(pl_without_signature(c->m.dealings.v[c->terms.dealer_at[dealer - 1]]));
    out->points = pl_rd_bytes(&in, runs * sizeof(struct pl_ecdsa_points));
    const struct pl_span box = pl_channel_own_vec(&in, c);
    PL_REQUIRE(pl_rd_end(&in) == PL_OK, DKG_DEALING);
    PL_TRY(pl_channel_open(&out->shares, t, env, dealer, box));
    PL_REQUIRE(out->shares.n == runs * sizeof(struct pl_p256_scalar), DKG_SHARE);
    return PL_OK;
}

/* Sets w->dealt to one run of the dealing, and checks its share against its points. */
static pl_err load_dealt(struct work *w, const struct ceremony *c, const struct dealing *d,
                         uint32_t run)
{
    const size_t points = sizeof(w->dealt.points), share = sizeof(w->dealt.secret);
    memcpy(&w->dealt.points, pl_span_sub(d->points, (run - 1) * points, points).p, points);
    memcpy(&w->dealt.secret, pl_span_sub(d->shares, (run - 1) * share, share).p, share);
    return pl_ecdsa_share_check(w->math, &w->dealt, (unsigned)c->self->member);
}

static pl_err check_promise(const struct ceremony *c, unsigned dealer,
                            const struct pl_ecdsa_points *points)
{
    uint8_t promise[PL_ECDSA_PROMISE_BYTES];
    PL_TRY(pl_ecdsa_promise(promise, c->terms.sha256, dealer, points));
    PL_REQUIRE(pl_span_eq(PL_ARR(promise), c->offer[c->terms.dealer_at[dealer - 1]].promise),
               DKG_DEALING);
    return PL_OK;
}

/* Adds one dealer's line to w->sum. `old` is NULL for a new epoch. */
static pl_err add_dealt(struct work *w, const struct ceremony *c, const struct pl_ecdsa_points *old,
                        unsigned dealer)
{
    if (old)
        PL_TRY(pl_ecdsa_share_weigh(w->math, &w->dealt, old, c->terms.dealers, dealer));
    else
        PL_TRY(check_promise(c, dealer, &w->dealt.points));
    const bool is_first = !(c->terms.dealers & (pl_member(dealer) - 1));
    if (!is_first)
        return pl_ecdsa_share_add(w->math, &w->sum, &w->dealt);
    w->sum = w->dealt;
    return PL_OK;
}

/* Sets w->sum for one run, from each dealer's entry in `dealings`. */
static pl_err sum_run(struct work *w, struct pl_turn *t, const struct dealing *dealings,
                      const struct pl_ecdsa_points *old, uint32_t run)
{
    const struct ceremony *c = t->ceremony;
    for (unsigned dealer = 1; dealer <= PL_ECDSA_MEMBERS_MAX; dealer++) {
        if (!(c->terms.dealers & pl_member(dealer)))
            continue;
        const size_t at = c->terms.dealer_at[dealer - 1];
        PL_TRY(pl_ceremony_blame(t, at, load_dealt(w, c, &dealings[dealer - 1], run)));
        PL_TRY(pl_ceremony_blame(t, at, add_dealt(w, c, old, dealer)));
    }
    PL_REQUIRE(!old || pl_p256_point_eq_vartime(&old->point[0], &w->sum.points.point[0]),
               RESHARE_KEY);
    return PL_OK;
}

/* pl_x25519() refuses a secret that is zero. */
static pl_err agree_with_members(struct work *w, struct pl_turn *t, const struct pl_env *env)
{
    const struct ceremony *c = t->ceremony;
    PL_TRY(derive_pair_secret(w, c, env));
    for (unsigned j = 1; j <= c->terms.present; j++) {
        const size_t at = c->terms.member_at[j - 1];
        if (j != c->self->member &&
            pl_x25519(w->agreed[j - 1], w->pair_secret, c->offer[at].pair_public.p) != PL_OK)
            return pl_ceremony_blame(t, at, PL_FAIL(GROUP_ELEMENT));
    }
    return PL_OK;
}

/* Appends w->sum as the epoch of this run, with new pair keys. */
static pl_err append_epoch(struct received *out, const struct work *w, const struct ceremony *c,
                           int64_t created_s, uint32_t run)
{
    const unsigned own = (unsigned)c->self->member;
    pl_wr_be64(&out->body, (uint64_t)created_s);
    pl_wr_bytes(&out->body, pl_span(&w->sum.points, sizeof(w->sum.points)));
    pl_wr_bytes(&out->secrets, PL_ARR(w->sum.secret.bytes));
    for (unsigned j = 1; j <= c->terms.present; j++) {
        if (j == own)
            continue;
        uint8_t *key = pl_wr_take(&out->secrets, PL_ECDSA_PAIR_KEY_BYTES);
        PL_REQUIRE(key, NO_SPACE);
        PL_TRY(pl_ecdsa_pair_key(key, w->agreed[j - 1], c->id, run, own, j));
    }
    return PL_OK;
}

static pl_err receive(struct received *out, struct pl_turn *t, const struct pl_env *env)
{
    struct work *w PL_CLEANUP(work_end) = NULL;
    const struct ceremony *c = t->ceremony;
    const size_t runs = reshares(c) ? c->old.epochs : 1;
    struct dealing dealings[PL_ECDSA_MEMBERS_MAX] = {0};
    PL_TRY(work_begin(&w, env));
    PL_TRY(agree_with_members(w, t, env));
    for (unsigned dealer = 1; dealer <= PL_ECDSA_MEMBERS_MAX; dealer++)
        if (c->terms.dealers & pl_member(dealer))
            PL_TRY(pl_ceremony_blame(t, c->terms.dealer_at[dealer - 1],
                                     open_dealing(&dealings[dealer - 1], t, env, dealer, runs)));
    if (!reshares(c)) {
        pl_wr_bytes(&out->body, c->old.body);
        PL_TRY(sum_run(w, t, dealings, NULL, 1));
        return append_epoch(out, w, c, c->terms.m.date, 1);
    }
    for (uint32_t run = 1; run <= runs; run++) {
        const struct pl_public_version epoch = pl_membership_version(&c->old, run);
        struct pl_ecdsa_points old;
        memcpy(&old, pl_span_sub(epoch.pub, 0, sizeof(old)).p, sizeof(old));
        PL_TRY(sum_run(w, t, dealings, &old, run));
        PL_TRY(append_epoch(out, w, c, epoch.created_s, run));
    }
    return PL_OK;
}

/* The terms have the points, so all members certify the same line. */
static pl_err receive_imported(struct received *out, struct pl_turn *t, const struct pl_env *env)
{
    struct work *w PL_CLEANUP(work_end) = NULL;
    const struct ceremony *c = t->ceremony;
    struct pl_rd sharing = pl_rd(c->terms.m.sharing);
    const unsigned k = pl_rd_u8(&sharing), n = pl_rd_u8(&sharing);
    struct dealing d = {.points = pl_rd_bytes(&sharing, sizeof(struct pl_ecdsa_points))};
    PL_REQUIRE(pl_rd_end(&sharing) == PL_OK && k == c->terms.k && n == c->terms.present,
               DKG_DEALING);
    PL_TRY(work_begin(&w, env));
    PL_TRY(agree_with_members(w, t, env));
    PL_TRY(pl_channel_open(&d.shares, t, env, 0,
                           c->m.dealings.v[c->self - c->terms.m.participants.v]));
    PL_REQUIRE(d.shares.n == sizeof(struct pl_p256_scalar), DKG_SHARE);
    PL_TRY(load_dealt(w, c, &d, 1));
    w->sum = w->dealt;
    return append_epoch(out, w, c, c->terms.m.date, 1);
}

const struct scheme *pl_ecdsa_scheme(const struct pl_terms *terms)
{
    static const struct scheme dealt = {.offer = offer, .deal = deal, .receive = receive};
    static const struct scheme imported = {.offer = offer, .receive = receive_imported};
    return terms->m.kind == PL_API_CEREMONY_IMPORT ? &imported : &dealt;
}
