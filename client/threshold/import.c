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
};

pl_err pl_dealer_new(struct pl_dealer **out, struct pl_span *out_sharing, enum pl_key_type type,
                     const uint8_t *seed, unsigned k, unsigned n)
{
    struct pl_locked locked;
    struct pl_threshold_key key;
    PL_TRY(pl_locked_map(&locked, sizeof(**out)));
    struct pl_dealer *d = *out = (void *)locked.base;
    struct pl_wr w = pl_wr_fixed(d->sharing, sizeof(d->sharing));
    d->locked = locked;
    PL_TRY(pl_entropy(d->entropy, sizeof(d->entropy)));
    PL_TRY((type == PL_KEY_X25519 ? pl_threshold_deal_x25519
                                  : pl_threshold_deal)(&key, d->share, k, n, seed, d->entropy));
    pl_threshold_key_write(&w, &key);
    *out_sharing = pl_wr_span(&w);
    return PL_OK;
}

void pl_dealer_free(struct pl_dealer *dealer)
{
    if (!dealer)
        return;
    struct pl_locked locked = dealer->locked;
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
    pl_wr_u8(out, (uint8_t)to.kem);
    uint8_t *sealed = pl_wr_take(out, PL_SCALAR_BYTES + pl_hpke_overhead(to.kem));
    PL_REQUIRE(sealed, NO_MEMORY);
    pl_err e = pl_entropy(entropy, sizeof(entropy));
    if (e == PL_OK)
        e = pl_hpke_seal(c->crypto, sealed, &to, entropy, &binding,
                         PL_ARR(dealer->share[member - 1].secret.bytes));
    pl_wipe(entropy, sizeof(entropy));
    return e;
}
