#include "threshold/dealing.h"
#include "crypto/aead.h"
#include "threshold/internal.h"
#include "threshold/schnorr.h"

#include <string.h>

enum { PROOF_MESSAGE_MAX = PL_SHA512_BYTES + (PL_MEMBERS_MAX + 1) * PL_POINT_BYTES };

/* The secrets between one dealer and one member. */
struct channel {
    struct pl_point with_ephemeral, with_dealer; /* Diffie-Hellman with the member's key */
    uint8_t key[PL_SHA512_BYTES];
    struct pl_threshold_share share;
    uint8_t plaintext[PL_SCALAR_BYTES + PL_DKG_PAYLOAD_MAX];
};

static void wipe_channel(struct channel *ch) { pl_wipe(ch, sizeof(*ch)); }

/* H6. The specification's text encodes the two shared points as Ristretto255, but its vectors
 * encode them as in RFC 8032. This follows the vectors. */
static void derive_key(struct channel *ch, const struct pl_dkg *d, const struct pl_point *ephemeral,
                       const struct pl_point *dealer, const struct pl_point *member)
{
    const uint8_t context_length[8] = {sizeof(d->context)};
    pl_edwards_hash(ch->key,
                    PL_PARTS(PL_LIT("COCKTAIL-DKG-Ed25519-SHA512-H6"),
                             PL_ARR(ch->with_ephemeral.bytes), PL_ARR(ch->with_dealer.bytes),
                             PL_ARR(ephemeral->bytes), PL_ARR(dealer->bytes), PL_ARR(member->bytes),
                             PL_ARR(context_length), PL_ARR(d->context)));
}

static struct pl_span proof_message(uint8_t out[static PROOF_MESSAGE_MAX], const struct pl_dkg *d,
                                    struct pl_span commitments, const struct pl_point *ephemeral)
{
    struct pl_wr w = pl_wr_fixed(out, PROOF_MESSAGE_MAX);
    pl_wr_bytes(&w, PL_ARR(d->context));
    pl_wr_bytes(&w, commitments);
    pl_wr_bytes(&w, PL_ARR(ephemeral->bytes));
    return pl_wr_span(&w);
}

static size_t ciphertext_bytes(const struct pl_dkg *d)
{
    return PL_SCALAR_BYTES + d->payload_bytes + PL_AEAD_TAG_BYTES;
}

size_t pl_dkg_dealing_bytes(const struct pl_dkg *d)
{
    return (d->k + 1) * sizeof(struct pl_point) + PL_SCHNORR_BYTES +
           d->n * (sizeof(uint64_t) + ciphertext_bytes(d));
}

pl_err pl_dealing_write(struct pl_wr *out, const struct pl_dkg *d, const struct pl_scalar *secret,
                        const struct pl_scalar *constant, struct pl_span stream,
                        struct pl_span payloads)
{
    struct pl_polynomial f PL_CLEANUP(pl_polynomial_wipe) = {0};
    struct channel ch PL_CLEANUP(wipe_channel) = {0};
    PL_SECRET_SCALAR(ephemeral_secret);
    struct pl_threshold_key sharing;
    struct pl_point ephemeral, dealer;
    uint8_t message[PROOF_MESSAGE_MAX], proof[PL_SCHNORR_BYTES];

    pl_polynomial_generate(&f, d->k, constant, stream);
    pl_polynomial_commit(&sharing, &f, d->n);
    pl_stream_scalar(&ephemeral_secret, stream, d->k);
    pl_point_base(&ephemeral, &ephemeral_secret);
    pl_point_base(&dealer, secret);
    const struct pl_span commitments = pl_span(sharing.commitment, d->k * sizeof(struct pl_point));
    pl_schnorr_sign(proof, &f.coefficient[0], proof_message(message, d, commitments, &ephemeral));
    pl_wr_bytes(out, commitments);
    pl_wr_bytes(out, PL_ARR(proof));
    pl_wr_bytes(out, PL_ARR(ephemeral.bytes));

    for (unsigned i = 0; i < d->n; i++) {
        struct pl_wr plaintext = pl_wr_fixed(ch.plaintext, sizeof(ch.plaintext));
        pl_polynomial_evaluate(&ch.share.secret, &f, i + 1);
        pl_wr_bytes(&plaintext, PL_ARR(ch.share.secret.bytes));
        if (d->payload_bytes)
            pl_wr_bytes(&plaintext, pl_span_sub(payloads, i * d->payload_bytes, d->payload_bytes));
        pl_point_mul(&ch.with_ephemeral, &ephemeral_secret, &d->member_key[i]);
        pl_point_mul(&ch.with_dealer, secret, &d->member_key[i]);
        derive_key(&ch, d, &ephemeral, &dealer, &d->member_key[i]);
        pl_wr_be64(out, ciphertext_bytes(d));
        uint8_t *ciphertext = pl_wr_take(out, ciphertext_bytes(d));
        PL_REQUIRE(ciphertext, NO_SPACE);
        pl_xchacha_seal(ciphertext, ch.key, pl_wr_span(&plaintext));
    }
    return pl_wr_end(out);
}

pl_err pl_dealing_read(struct pl_dealing *out, const struct pl_dkg *d, struct pl_span in)
{
    struct pl_rd r = pl_rd(in);
    uint8_t message[PROOF_MESSAGE_MAX];
    *out = (struct pl_dealing){.sharing = {.k = d->k, .n = d->n}};
    /* Every size follows from the terms, so a dealer cannot change the threshold. */
    out->commitments = pl_rd_bytes(&r, d->k * sizeof(struct pl_point));
    out->proof = pl_rd_bytes(&r, PL_SCHNORR_BYTES);
    out->ephemeral = pl_rd_bytes(&r, PL_POINT_BYTES);
    for (unsigned i = 0; i < d->n; i++) {
        PL_REQUIRE(pl_rd_be64(&r) == ciphertext_bytes(d), DKG_DEALING);
        out->ciphertext[i] = pl_rd_bytes(&r, ciphertext_bytes(d));
    }
    PL_REQUIRE(pl_rd_end(&r) == PL_OK, DKG_DEALING);

    for (size_t i = 0; i < d->k; i++)
        PL_TRY(pl_point_read_checking(&out->sharing.commitment[i],
                                      out->commitments.p + i * PL_POINT_BYTES, d->point_check));
    PL_TRY(pl_point_read_checking(&out->ephemeral_key, out->ephemeral.p, d->point_check));
    PL_REQUIRE(pl_schnorr_verify(&out->sharing.commitment[0],
                                 proof_message(message, d, out->commitments, &out->ephemeral_key),
                                 out->proof),
               DKG_PROOF);
    return PL_OK;
}

pl_err pl_dealing_open(struct pl_dkg_received *out, const struct pl_dkg *d,
                       const struct pl_scalar *secret, unsigned dealer,
                       const struct pl_dealing *dealing)
{
    struct channel ch PL_CLEANUP(wipe_channel) = {0};
    const unsigned member = out->share.member;
    const struct pl_point *dealer_key = &d->dealer_key[dealer - 1];
    pl_point_mul(&ch.with_ephemeral, secret, &dealing->ephemeral_key);
    pl_point_mul(&ch.with_dealer, secret, dealer_key);
    derive_key(&ch, d, &dealing->ephemeral_key, dealer_key, &d->member_key[member - 1]);
    PL_REQUIRE(pl_xchacha_open(ch.plaintext, ch.key, dealing->ciphertext[member - 1]) == PL_OK,
               DKG_SHARE);
    PL_REQUIRE(pl_threshold_share_read(&ch.share, &dealing->sharing, member, ch.plaintext) == PL_OK,
               DKG_SHARE);
    pl_scalar_add(&out->share.secret, &out->share.secret, &ch.share.secret);
    memcpy(out->payload[dealer - 1], ch.plaintext + PL_SCALAR_BYTES, d->payload_bytes);
    return PL_OK;
}
