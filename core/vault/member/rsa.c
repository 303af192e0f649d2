/* New versions of a threshold RSA key (threshold/rsa.h). A member's secrets are the seeds of
 * subkeys, which subkeys.c moves in a reshare.
 *
 * Member 1 generates a version. Its dealing is the announcement, followed by a vec for each member:
 * that member's seeds, sealed to it. The other dealings are empty. An importing machine sends each
 * member the announcement and that member's sealed seeds. */
#include "threshold/rsa.h"
#include "vault/member/ceremony.h"

enum { DEALER = 1, SEEDS_MAX = PL_SUBKEYS_MAX * PL_SUBKEY_SEED_BYTES };

static pl_err shape_of(struct pl_rsa_shape *out, const struct ceremony *c)
{
    return pl_rsa_shape(out, c->terms.type, c->terms.k, c->terms.n);
}

/* ---- Dealing -------------------------------------------------------------------------------- */

static pl_err prepare(struct pl_turn *t, const struct pl_env *env)
{
    struct ceremony *c = t->ceremony;
    if (c->self->dealer != DEALER)
        return PL_OK;
    c->whole = (void *)pl_arena_take(env->secrets, sizeof(*c->whole));
    PL_REQUIRE(c->whole, NO_MEMORY);
    return pl_generate_material(c->whole, t, env, c->terms.type);
}

static pl_err deal_to(struct pl_wr *out, const struct pl_turn *t, const struct pl_env *env,
                      const struct pl_rsa_shape *shape, const uint8_t *seeds, unsigned member)
{
    uint8_t *room = pl_arena_take(env->secrets, SEEDS_MAX);
    PL_REQUIRE(room, NO_MEMORY);
    struct pl_wr plain = pl_wr_fixed(room, SEEDS_MAX);
    pl_rsa_seeds_of(&plain, shape, seeds, member);
    return pl_channel_seal_vec(out, t, env, member, pl_wr_span(&plain));
}

static pl_err deal(struct pl_wr *out, const struct pl_turn *t, const struct pl_env *env)
{
    const struct ceremony *c = t->ceremony;
    struct pl_rsa_shape shape;
    if (c->self->dealer != DEALER)
        return PL_OK;
    uint8_t *seeds = pl_arena_take(env->secrets, SEEDS_MAX);
    PL_REQUIRE(seeds, NO_MEMORY);
    PL_TRY(shape_of(&shape, c));
    PL_TRY(pl_round_secret(seeds, SEEDS_MAX, env, &c->round, PL_ARR(c->id)));
    PL_TRY(pl_rsa_deal(env->crypto, out, &shape, pl_span(c->whole->secret, c->whole->secret_n),
                       seeds, c->self->vault_id));
    for (unsigned member = 1; member <= c->terms.present; member++)
        PL_TRY(deal_to(out, t, env, &shape, seeds, member));
    return PL_OK;
}

/* ---- Receiving ------------------------------------------------------------------------------ */

struct dealing {
    struct pl_rsa_shape shape;
    unsigned dealer; /* 0: an importing machine */
    struct pl_span announcement, sealed;
};

static pl_err take_dealing(struct received *out, const struct pl_turn *t, const struct pl_env *env,
                           const struct dealing *d)
{
    static const uint8_t no_vault[PL_RSA_DEALER_BYTES] = {0};
    const struct ceremony *c = t->ceremony;
    struct pl_span seeds;
    PL_TRY(pl_channel_open(&seeds, t, env, d->dealer, d->sealed));
    PL_TRY(pl_rsa_accept(env->crypto, &d->shape, d->announcement,
                         d->dealer ? pl_terms_dealer(&c->terms, d->dealer)->vault_id : no_vault,
                         (unsigned)c->self->member, seeds));
    pl_wr_bytes(&out->body, c->old.body);
    pl_wr_be64(&out->body, (uint64_t)c->terms.m.date);
    pl_wr_bytes(&out->body, pl_span_sub(d->announcement, 0,
                                        pl_rsa_public_bytes(d->shape.row, d->shape.layout.count)));
    pl_wr_bytes(&out->secrets, seeds);
    return PL_OK;
}

static pl_err receive(struct received *out, struct pl_turn *t, const struct pl_env *env)
{
    const struct ceremony *c = t->ceremony;
    const size_t at = c->terms.dealer_at[DEALER - 1];
    struct pl_rd in = pl_rd(pl_without_signature(c->m.dealings.v[at]));
    struct dealing d = {.dealer = DEALER};
    PL_TRY(shape_of(&d.shape, c));
    d.announcement = pl_rd_bytes(&in, pl_rsa_announcement_bytes(&d.shape));
    d.sealed = pl_channel_own_vec(&in, c);
    return pl_ceremony_blame(
        t, at, pl_rd_end(&in) == PL_OK ? take_dealing(out, t, env, &d) : PL_FAIL(DKG_DEALING));
}

/* The terms commit to the announcement, so all members check the same one. */
static pl_err receive_imported(struct received *out, struct pl_turn *t, const struct pl_env *env)
{
    const struct ceremony *c = t->ceremony;
    struct pl_rd in = pl_rd(c->m.dealings.v[c->self - c->terms.m.participants.v]);
    uint8_t commitment[PL_RSA_COMMITMENT_BYTES];
    struct dealing d = {0};
    PL_TRY(shape_of(&d.shape, c));
    d.announcement = pl_rd_bytes(&in, pl_rsa_announcement_bytes(&d.shape));
    d.sealed = pl_rd_bytes(&in, pl_rd_left(&in));
    PL_TRY(pl_rsa_commit(env->crypto, commitment, &d.shape, d.announcement));
    PL_REQUIRE(!in.bad && pl_span_eq(PL_ARR(commitment), c->terms.m.sharing), DKG_DEALING);
    return take_dealing(out, t, env, &d);
}

const struct scheme *pl_rsa_scheme(const struct pl_terms *terms)
{
    static const struct scheme generated = {pl_channel_offer, deal, receive, prepare};
    static const struct scheme imported = {.offer = pl_channel_offer, .receive = receive_imported};
    return terms->m.kind == PL_API_CEREMONY_RESHARE  ? &pl_scheme_subkeys
           : terms->m.kind == PL_API_CEREMONY_IMPORT ? &imported
                                                     : &generated;
}
