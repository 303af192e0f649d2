/* Section numbers refer to RFC 9180. */
#include "crypto/hpke.h"

#include <sodium.h>
#include <string.h>

#define KEM_SUITE  PL_LIT("KEM\x00\x20")
#define HPKE_SUITE PL_LIT("HPKE\x00\x20\x00\x01\x00\x02")
#define EMPTY      pl_span(NULL, 0)

enum { HASH = PL_SHA256_BYTES, POINT = PL_HPKE_PUB_BYTES };

struct label {
    struct pl_span suite;
    const char *text;
};
#define KEM(text)  ((struct label){KEM_SUITE, text})
#define HPKE(text) ((struct label){HPKE_SUITE, text})

/* Every secret of one seal or open, so that one wipe clears them. */
struct secrets {
    uint8_t ephemeral[PL_HPKE_PRIV_BYTES], dh[POINT], prk[HASH], shared[HASH];
    uint8_t key[HASH], nonce[HASH]; /* the nonce is the first PL_GCM_IV_BYTES */
};

/* LabeledExtract (section 4). */
static pl_err extract(struct pl_crypto *c, uint8_t *out, struct pl_span salt, struct label label,
                      struct pl_span ikm)
{
    const struct pl_span parts[] = {PL_LIT("HPKE-v1"), label.suite, pl_span_str(label.text), ikm};
    return pl_hmac(c, out, salt, parts, sizeof(parts) / sizeof(*parts));
}

/* LabeledExpand (section 4) for a length of at most one block. Writes the whole block. */
static pl_err expand(struct pl_crypto *c, uint8_t *out, const uint8_t *prk, struct label label,
                     struct pl_span info, uint8_t length)
{
    const uint8_t prefix[] = {0, length};
    const struct pl_span parts[] = {PL_ARR(prefix), PL_LIT("HPKE-v1"),
                                    label.suite,    pl_span_str(label.text),
                                    info,           PL_LIT("\x01")};
    return pl_hmac(c, out, pl_span(prk, HASH), parts, sizeof(parts) / sizeof(*parts));
}

static pl_err public_key(uint8_t *out, const uint8_t *priv)
{
    PL_REQUIRE(crypto_scalarmult_base(out, priv) == 0, CRYPTO_FAILED);
    pl_ct_declassify(out, POINT); /* a public key */
    return PL_OK;
}

static pl_err derive_pair(struct pl_crypto *c, struct secrets *s, uint8_t *out_pub,
                          const uint8_t *seed)
{
    PL_TRY(extract(c, s->prk, EMPTY, KEM("dkp_prk"), pl_span(seed, PL_HPKE_SEED_BYTES)));
    PL_TRY(expand(c, s->ephemeral, s->prk, KEM("sk"), EMPTY, PL_HPKE_PRIV_BYTES));
    return public_key(out_pub, s->ephemeral);
}

/* False for a peer of small order, whatever the private key (section 7.1.4). */
static bool agree(struct secrets *s, const uint8_t *priv, const uint8_t *peer)
{
    int result = crypto_scalarmult(s->dh, priv, peer);
    pl_ct_declassify(&result, sizeof(result));
    return result == 0;
}

/* From s->dh to s->key and s->nonce: ExtractAndExpand (4.1), then KeySchedule (5.1). */
static pl_err schedule(struct pl_crypto *c, struct secrets *s, const uint8_t *enc,
                       const uint8_t *recipient, struct pl_span info)
{
    uint8_t kem_context[2 * POINT], context[1 + 2 * HASH] = {0}; /* mode_base is 0 */
    memcpy(kem_context, enc, POINT);
    memcpy(kem_context + POINT, recipient, POINT);
    PL_TRY(extract(c, s->prk, EMPTY, KEM("eae_prk"), PL_ARR(s->dh)));
    PL_TRY(expand(c, s->shared, s->prk, KEM("shared_secret"), PL_ARR(kem_context), HASH));
    PL_TRY(extract(c, context + 1, EMPTY, HPKE("psk_id_hash"), EMPTY));
    PL_TRY(extract(c, context + 1 + HASH, EMPTY, HPKE("info_hash"), info));
    PL_TRY(extract(c, s->prk, PL_ARR(s->shared), HPKE("secret"), EMPTY));
    PL_TRY(expand(c, s->key, s->prk, HPKE("key"), PL_ARR(context), PL_AES_KEY_BYTES));
    return expand(c, s->nonce, s->prk, HPKE("base_nonce"), PL_ARR(context), PL_GCM_IV_BYTES);
}

static void forget(struct secrets *s)
{
    pl_wipe(s, sizeof(*s));
    pl_crypto_clear_stack();
}

pl_err pl_hpke_keypair(struct pl_crypto *c, uint8_t out_priv[static PL_HPKE_PRIV_BYTES],
                       uint8_t out_pub[static PL_HPKE_PUB_BYTES],
                       const uint8_t seed[static PL_HPKE_SEED_BYTES])
{
    struct secrets s PL_CLEANUP(forget) = {0};
    PL_TRY(derive_pair(c, &s, out_pub, seed));
    memcpy(out_priv, s.ephemeral, PL_HPKE_PRIV_BYTES);
    return PL_OK;
}

pl_err pl_hpke_seal(struct pl_crypto *c, uint8_t *out,
                    const uint8_t recipient[static PL_HPKE_PUB_BYTES],
                    const uint8_t seed[static PL_HPKE_SEED_BYTES],
                    const struct pl_hpke_binding *binding, struct pl_span plain)
{
    struct secrets s PL_CLEANUP(forget) = {0};
    PL_TRY(derive_pair(c, &s, out, seed));
    PL_REQUIRE(agree(&s, s.ephemeral, recipient), KEY_VALUE);
    PL_TRY(schedule(c, &s, out, recipient, binding->info));
    return pl_gcm_seal(c, out + POINT, s.key, s.nonce, binding->aad, plain);
}

pl_err pl_hpke_open(struct pl_crypto *c, uint8_t *out,
                    const uint8_t priv[static PL_HPKE_PRIV_BYTES],
                    const struct pl_hpke_binding *binding, struct pl_span sealed)
{
    struct secrets s PL_CLEANUP(forget) = {0};
    uint8_t recipient[POINT];
    PL_REQUIRE(sealed.n >= PL_HPKE_OVERHEAD, HPKE_OPEN);
    PL_TRY(public_key(recipient, priv));
    PL_REQUIRE(agree(&s, priv, sealed.p), HPKE_OPEN);
    PL_TRY(schedule(c, &s, sealed.p, recipient, binding->info));
    const struct pl_span ciphertext = pl_span_sub(sealed, POINT, sealed.n - POINT);
    pl_err e = pl_gcm_open(c, out, s.key, s.nonce, binding->aad, ciphertext);
    return pl_err_code(e) == PL_E_DECRYPT ? PL_FAIL(HPKE_OPEN) : e;
}
