#include "ceremony.h"
#include "threshold/dealing.h"

#include <string.h>

const uint8_t *fresh_entropy(void)
{
    static uint8_t entropy[PL_THRESHOLD_ENTROPY_BYTES];
    pl_edwards_hash(entropy, PL_PARTS(PL_ARR(entropy)));
    return entropy;
}

void add_order_2(uint8_t point[static PL_POINT_BYTES])
{
    struct pl_point sum, order_2;
    memset(&order_2, 0xff, sizeof(order_2));
    order_2.bytes[0] = 0xec;
    order_2.bytes[31] = 0x7f;
    memcpy(&sum, point, sizeof(sum));
    pl_point_add(&sum, &sum, &order_2);
    memcpy(point, &sum, sizeof(sum));
}

void group_deal(struct group *g, unsigned k, unsigned n)
{
    uint8_t seed[PL_ED25519_SEED_BYTES];
    memcpy(seed, fresh_entropy(), sizeof(seed));
    PL_ASSERT(pl_threshold_deal(&g->key, g->share, k, n, seed, fresh_entropy()) == PL_OK);
}

void signing_commit(struct signing *s, const struct group *g, pl_member_set signers)
{
    struct pl_wr w = pl_wr_fixed(s->commitments, sizeof(s->commitments));
    memset(s, 0, sizeof(*s));
    PL_EACH_MEMBER(i, signers) {
        pl_frost_commit(&s->nonce[i - 1], &g->share[i - 1], fresh_entropy());
        pl_wr_bytes(&w, PL_ARR(s->nonce[i - 1].commitment));
    }
    s->request = (struct pl_frost_request){signers, pl_wr_span(&w), PL_LIT("release 1.0")};
}

pl_err signing_answer(struct signing *s, const struct group *g)
{
    PL_EACH_MEMBER(i, s->request.signers) {
        PL_TRY(pl_frost_sign(&s->answer[i - 1], &s->nonce[i - 1], &g->key, &g->share[i - 1],
                             &s->request, s->check));
        s->answers[i - 1] = PL_ARR(s->answer[i - 1].share);
    }
    return PL_OK;
}

pl_err group_sign(const struct group *g, pl_member_set signers)
{
    struct signing s;
    uint8_t signature[PL_ED25519_SIG_BYTES];
    pl_member_set faulty;
    signing_commit(&s, g, signers);
    PL_TRY(signing_answer(&s, g));
    PL_TRY(pl_frost_aggregate(signature, &faulty, &g->key, &s.request, s.answers));
    return pl_ed25519_verify(g->key.commitment[0].bytes, s.request.message, signature);
}

static void make_keys(struct pl_scalar *secrets, uint8_t (*keys)[PL_POINT_BYTES], pl_member_set set)
{
    PL_EACH_MEMBER(i, set) {
        struct pl_point key;
        pl_dkg_ceremony_key(&secrets[i - 1], &key, fresh_entropy());
        memcpy(keys[i - 1], &key, sizeof(key));
    }
}

void ceremony_plan(struct ceremony *c, unsigned k, unsigned n, const struct group *old,
                   pl_member_set dealers)
{
    memset(c, 0, sizeof(*c));
    memcpy(c->session, fresh_entropy(), sizeof(c->session));
    c->old = old;
    c->terms = (struct pl_dkg_terms){.session = PL_ARR(c->session),
                                     .k = k,
                                     .n = n,
                                     .old = old ? &old->key : NULL,
                                     .dealers = dealers};
    make_keys(c->member_secret, c->terms.member_key, pl_members_all(n));
    make_keys(c->dealer_secret, c->terms.dealer_key, dealers);
    if (!old)
        memcpy(c->dealer_secret, c->member_secret, sizeof(c->dealer_secret));
}

pl_err ceremony_deal(struct ceremony *c)
{
    PL_TRY(pl_dkg_start(&c->started, &c->terms));
    PL_EACH_MEMBER(i, c->started.dealers) {
        struct pl_wr w = pl_wr_fixed(c->dealing[i - 1], pl_dkg_dealing_bytes(&c->started));
        PL_TRY(pl_dkg_deal(&w, &c->started, &c->dealer_secret[i - 1],
                           c->old ? &c->old->share[i - 1] : NULL, PL_LIT("")));
        c->dealings.dealing[i - 1] = pl_wr_span(&w);
    }
    return PL_OK;
}

void ceremony_forge(struct ceremony *c, unsigned dealer, const struct pl_dkg *view,
                    const struct pl_scalar *constant)
{
    struct pl_wr w = pl_wr_fixed(c->dealing[dealer - 1], sizeof(c->dealing[0]));
    PL_ASSERT(pl_dealing_write(&w, view, &c->dealer_secret[dealer - 1], constant,
                               pl_span(fresh_entropy(), PL_THRESHOLD_ENTROPY_BYTES),
                               PL_LIT("")) == PL_OK);
    c->dealings.dealing[dealer - 1] = pl_wr_span(&w);
}

pl_err ceremony_receive(const struct ceremony *c, unsigned member, pl_member_set *faulty)
{
    struct pl_dkg view = c->started;
    struct pl_dkg_received got;
    const pl_err e =
        pl_dkg_receive(&got, &view, faulty, &c->member_secret[member - 1], &c->dealings);
    CHECK(pl_span_zero(pl_span(&got, sizeof(got))) == (e != PL_OK));
    return e;
}

pl_err ceremony_complete(struct ceremony *c, struct group *out)
{
    struct pl_dkg view;
    struct pl_dkg_received got;
    pl_member_set faulty;
    for (unsigned i = 0; i < c->terms.n; i++) {
        view = c->started;
        PL_TRY(pl_dkg_receive(&got, &view, &faulty, &c->member_secret[i], &c->dealings));
        PL_TRY(cocktail_certify(c->signature[i], &view, &c->member_secret[i], &got.share));
        c->signatures[i] = PL_ARR(c->signature[i]);
        out->share[i] = got.share;
    }
    view = c->started;
    PL_TRY(pl_dkg_review(&view, &faulty, &c->dealings));
    return cocktail_finish(&out->key, &faulty, &view, c->signatures);
}

pl_err cocktail_certify(uint8_t out[static PL_SCHNORR_BYTES], const struct pl_dkg *d,
                        const struct pl_scalar *secret, const struct pl_threshold_share *share)
{
    struct pl_point own;
    pl_point_base(&own, secret);
    PL_REQUIRE(d->transcript_bytes, DKG_TRANSCRIPT);
    PL_REQUIRE(pl_share_matches(&d->key, share) &&
                   pl_point_eq(&own, &d->member_key[share->member - 1]),
               THRESHOLD_SHARE);
    pl_schnorr_sign(out, secret, pl_span(d->transcript, d->transcript_bytes));
    return PL_OK;
}

pl_err cocktail_finish(struct pl_threshold_key *out, pl_member_set *faulty, const struct pl_dkg *d,
                       const struct pl_span signatures[static PL_MEMBERS_MAX])
{
    *faulty = 0;
    PL_REQUIRE(d->transcript_bytes, DKG_TRANSCRIPT);
    for (unsigned i = 1; i <= d->n; i++)
        if (!pl_schnorr_verify(&d->member_key[i - 1], pl_span(d->transcript, d->transcript_bytes),
                               signatures[i - 1])) {
            *faulty = pl_member(i);
            return PL_FAIL(DKG_CERTIFICATE);
        }
    *out = d->key;
    return PL_OK;
}
