/* An imported key is dealt once, by the machine that has it. */
#include "client/threshold/ceremony.h"
#include "crypto/hpke.h"

#include <string.h>

/* Lies in the locked memory that it describes. */
struct pl_dealer {
    struct pl_locked locked;
    uint8_t entropy[PL_THRESHOLD_ENTROPY_BYTES];
    struct pl_threshold_share share[PL_MEMBERS_MAX];
    uint8_t sharing[PL_THRESHOLD_KEY_MAX];
    /* A P-256 key has these instead. */
    struct pl_ecdsa_line line;
    struct pl_p256_scalar line_share[PL_ECDSA_MEMBERS_MAX];
    /* An RSA key has these instead of shares. */
    struct pl_rsa_shape shape;
    uint8_t seeds[PL_SUBKEYS_MAX * PL_SUBKEY_SEED_BYTES];
    uint8_t held[PL_MEMBERS_MAX][PL_SUBKEYS_MAX * PL_SUBKEY_SEED_BYTES];
    struct pl_wr announcement;

    struct pl_span secret[PL_MEMBERS_MAX]; /* what each member gets */
};

static pl_err deal_shares(struct pl_dealer *d, struct pl_wr *sharing, const struct pl_ceremony *c,
                          enum pl_key_type type, unsigned n)
{
    struct pl_threshold_key key;
    PL_REQUIRE(c->imported.n == PL_SCALAR_BYTES, KEY_PUBLIC_ONLY);
    PL_TRY(pl_entropy(d->entropy, sizeof(d->entropy)));
    PL_TRY((type == PL_KEY_X25519 ? pl_threshold_deal_x25519 : pl_threshold_deal)(
        &key, d->share, (unsigned)c->m.threshold, n, c->imported.p, d->entropy));
    for (unsigned i = 0; i < n; i++)
        d->secret[i] = PL_ARR(d->share[i].secret.bytes);
    pl_threshold_key_write(sharing, &key);
    return PL_OK;
}

static pl_err deal_line(struct pl_dealer *d, struct pl_wr *sharing, const struct pl_ceremony *c,
                        unsigned n)
{
    PL_P256_MATH(m);
    struct pl_ecdsa_points points;
    PL_REQUIRE(c->imported.n == PL_P256_PRIV_BYTES, KEY_PUBLIC_ONLY);
    PL_TRY(pl_threshold_check(PL_KEY_P256, c->m.threshold, n));
    PL_TRY(pl_entropy(d->entropy, sizeof(d->entropy)));
    PL_TRY(pl_p256_math_begin(&m, c->crypto));
    PL_TRY(pl_ecdsa_line_of_key(m, &d->line, c->imported.p, d->entropy));
    PL_TRY(pl_ecdsa_line_points(m, &points, &d->line));
    for (unsigned i = 0; i < n; i++) {
        PL_TRY(pl_ecdsa_line_share(m, &d->line_share[i], &d->line, i + 1));
        d->secret[i] = PL_ARR(d->line_share[i].bytes);
    }
    pl_ecdsa_sharing_write(sharing, n, pl_span(&points, sizeof(points)));
    return PL_OK;
}

static pl_err deal_rsa(struct pl_dealer *d, struct pl_wr *sharing, const struct pl_ceremony *c,
                       enum pl_key_type type, unsigned n)
{
    static const uint8_t no_vault[PL_RSA_DEALER_BYTES] = {0};
    PL_TRY(pl_rsa_shape(&d->shape, type, (unsigned)c->m.threshold, n));
    PL_REQUIRE(c->imported.n > PL_RSA_SPKI_MAX, KEY_PUBLIC_ONLY);
    PL_TRY(pl_entropy(d->seeds, sizeof(d->seeds)));
    d->announcement = pl_wr_heap(pl_rsa_announcement_bytes(&d->shape));
    PL_TRY(pl_rsa_deal(c->crypto, &d->announcement, &d->shape, c->imported, d->seeds, no_vault));
    for (unsigned i = 0; i < n; i++) {
        struct pl_wr w = pl_wr_fixed(d->held[i], sizeof(d->held[i]));
        pl_rsa_seeds_of(&w, &d->shape, d->seeds, i + 1);
        d->secret[i] = pl_wr_span(&w);
    }
    return pl_rsa_commit(c->crypto, pl_wr_take(sharing, PL_RSA_COMMITMENT_BYTES), &d->shape,
                         pl_wr_span(&d->announcement));
}

pl_err pl_dealer_new(struct pl_dealer **out, struct pl_span *out_sharing,
                     const struct pl_ceremony *c)
{
    const enum pl_key_type type = pl_key_type_of(pl_span_str(c->m.type));
    const unsigned present = (unsigned)c->parties;
    struct pl_locked locked;
    PL_TRY(pl_locked_map(&locked, sizeof(**out)));
    struct pl_dealer *d = *out = (void *)locked.base;
    struct pl_wr w = pl_wr_fixed(d->sharing, sizeof(d->sharing));
    d->locked = locked;
    if (pl_type_is_rsa(type)) /* its subkeys are laid out for the vacancies too */
        PL_TRY(deal_rsa(d, &w, c, type, present + (unsigned)c->m.vacancies.n));
    else if (type == PL_KEY_P256)
        PL_TRY(deal_line(d, &w, c, present));
    else
        PL_TRY(deal_shares(d, &w, c, type, present));
    *out_sharing = pl_wr_span(&w);
    return PL_OK;
}

void pl_dealer_free(struct pl_dealer *dealer)
{
    if (!dealer)
        return;
    struct pl_locked locked = dealer->locked;
    pl_wr_free(&dealer->announcement);
    pl_locked_unmap(&locked);
}

/* The offer has come over the member's attested connection. */
pl_err pl_dealer_seal(struct pl_wr *out, const struct pl_dealer *dealer,
                      const struct pl_ceremony *c, struct pl_spans offers, size_t party)
{
    uint8_t session[32], info[PL_DEALING_INFO_BYTES], entropy[PL_HPKE_ENTROPY_BYTES];
    const unsigned member = c->party[party].member;
    struct pl_offer_parts offer;
    struct pl_hpke_public to;
    PL_TRY(pl_offer_read(&offer, &c->terms, offers.v[party]));
    PL_TRY(pl_ceremony_session(c->crypto, session, offers));
    const struct pl_hpke_binding binding = {
        .info = pl_dealing_info(info, &c->terms, session, 0, member)};
    pl_hpke_choose(c->crypto, &to, offer.key.p,
                   pl_span_sub(offer.key, PL_X25519_BYTES, offer.key.n - PL_X25519_BYTES));
    pl_wr_bytes(out, pl_wr_span(&dealer->announcement));
    pl_wr_u8(out, (uint8_t)to.kem);
    uint8_t *sealed = pl_wr_take(out, dealer->secret[member - 1].n + pl_hpke_overhead(to.kem));
    PL_REQUIRE(sealed, NO_MEMORY);
    pl_err e = pl_entropy(entropy, sizeof(entropy));
    if (e == PL_OK)
        e = pl_hpke_seal(c->crypto, sealed, &to, entropy, &binding, dealer->secret[member - 1]);
    pl_wipe(entropy, sizeof(entropy));
    return e;
}
