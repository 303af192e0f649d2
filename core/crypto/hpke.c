/* Section numbers refer to RFC 9180. */
#include "crypto/hpke.h"
#include "crypto/internal.h"

#include <sodium.h>
#include <string.h>

#define KEM_SUITE    PL_LIT("KEM\x00\x20")
#define X25519_SUITE PL_LIT("HPKE\x00\x20\x00\x01\x00\x02")
#define HYBRID_SUITE PL_LIT("HPKE\x64\x7a\x00\x01\x00\x02")
#define EMPTY        pl_span(NULL, 0)

enum { HASH = PL_SHA256_BYTES, POINT = PL_X25519_BYTES };

struct label {
    struct pl_span suite;
    const char *text;
};
#define KEM(text) ((struct label){KEM_SUITE, text})
#define HPKE(kem, text)                                                                            \
    ((struct label){(kem) == PL_HPKE_HYBRID ? HYBRID_SUITE : X25519_SUITE, text})

/* Every secret of one seal or open, so that one wipe clears them. */
struct secrets {
    uint8_t ephemeral[PL_HPKE_PRIV_BYTES], dh[POINT], prk[HASH], shared[HASH];
    uint8_t expanded[PL_ML_KEM_SEED_BYTES + POINT], lattice[PL_ML_KEM_SECRET_BYTES]; /* hybrid */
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

/* From s->dh to s->shared: ExtractAndExpand (section 4.1). */
static pl_err x25519_secret(struct pl_crypto *c, struct secrets *s, const uint8_t *enc,
                            const uint8_t *recipient)
{
    uint8_t context[2 * POINT];
    memcpy(context, enc, POINT);
    memcpy(context + POINT, recipient, POINT);
    PL_TRY(extract(c, s->prk, EMPTY, KEM("eae_prk"), PL_ARR(s->dh)));
    return expand(c, s->shared, s->prk, KEM("shared_secret"), PL_ARR(context), HASH);
}

static pl_err x25519_encapsulate(struct pl_crypto *c, struct secrets *s, uint8_t *enc,
                                 const uint8_t *recipient, const uint8_t *entropy)
{
    PL_TRY(derive_pair(c, s, enc, entropy));
    PL_REQUIRE(agree(s, s->ephemeral, recipient), KEY_VALUE);
    return x25519_secret(c, s, enc, recipient);
}

/* ---- The hybrid KEM. Its public key and its ciphertext end with an X25519 point. ------------- */

static pl_err sha3(struct pl_crypto *c, const EVP_MD *md, uint8_t *out, size_t out_n,
                   const struct pl_span *parts, size_t n)
{
    bool ok = EVP_DigestInit_ex2(c->md, md, NULL) == 1;
    for (size_t i = 0; ok && i < n; i++)
        ok = EVP_DigestUpdate(c->md, parts[i].p, parts[i].n) == 1;
    ok = ok && (EVP_MD_get_flags(md) & EVP_MD_FLAG_XOF ? EVP_DigestFinalXOF(c->md, out, out_n)
                                                       : EVP_DigestFinal_ex(c->md, out, NULL)) == 1;
    EVP_MD_CTX_reset(c->md); /* its state reveals the input */
    PL_REQUIRE(ok, CRYPTO_FAILED);
    return PL_OK;
}

/* Fills s->expanded with the seed of ML-KEM and the X25519 scalar, whose point it writes. */
static pl_err hybrid_expand(struct pl_crypto *c, struct secrets *s, uint8_t *out_point,
                            const uint8_t *priv)
{
    const struct pl_span seed = pl_span(priv, PL_HPKE_PRIV_BYTES);
    PL_TRY(sha3(c, EVP_shake256(), s->expanded, sizeof(s->expanded), &seed, 1));
    return public_key(out_point, s->expanded + PL_ML_KEM_SEED_BYTES);
}

/* From s->lattice and s->dh to s->shared. */
static pl_err hybrid_secret(struct pl_crypto *c, struct secrets *s, const uint8_t *enc_point,
                            const uint8_t *recipient_point)
{
    const struct pl_span parts[] = {PL_ARR(s->lattice), PL_ARR(s->dh), pl_span(enc_point, POINT),
                                    pl_span(recipient_point, POINT), PL_LIT("\\.//^\\")};
    return sha3(c, EVP_sha3_256(), s->shared, HASH, parts, sizeof(parts) / sizeof(*parts));
}

static pl_err hybrid_encapsulate(struct pl_crypto *c, struct secrets *s, uint8_t *enc,
                                 const uint8_t *recipient, const uint8_t *entropy)
{
    const uint8_t *scalar = entropy + PL_ML_KEM_SECRET_BYTES;
    const uint8_t *theirs = recipient + PL_ML_KEM_PUB_BYTES;
    uint8_t *ours = enc + PL_ML_KEM_CIPHERTEXT_BYTES;
    PL_TRY(pl_ml_kem_encapsulate(c, s->lattice, enc, recipient, entropy));
    PL_TRY(public_key(ours, scalar));
    PL_REQUIRE(agree(s, scalar, theirs), KEY_VALUE);
    return hybrid_secret(c, s, ours, theirs);
}

static pl_err hybrid_decapsulate(struct pl_crypto *c, struct secrets *s, const uint8_t *priv,
                                 const uint8_t *enc)
{
    const uint8_t *theirs = enc + PL_ML_KEM_CIPHERTEXT_BYTES;
    uint8_t ours[POINT];
    PL_TRY(hybrid_expand(c, s, ours, priv));
    PL_TRY(pl_ml_kem_decapsulate(c, s->lattice, s->expanded, enc));
    PL_REQUIRE(agree(s, s->expanded + PL_ML_KEM_SEED_BYTES, theirs), HPKE_OPEN);
    return hybrid_secret(c, s, theirs, ours);
}

/* ---- Both KEMs ------------------------------------------------------------------------------- */

static size_t enc_bytes(enum pl_hpke_kem kem) { return pl_hpke_overhead(kem) - PL_GCM_TAG_BYTES; }

/* From s->shared to s->key and s->nonce: KeySchedule (section 5.1). */
static pl_err schedule(struct pl_crypto *c, struct secrets *s, enum pl_hpke_kem kem,
                       struct pl_span info)
{
    uint8_t context[1 + 2 * HASH] = {0}; /* mode_base is 0 */
    PL_TRY(extract(c, context + 1, EMPTY, HPKE(kem, "psk_id_hash"), EMPTY));
    PL_TRY(extract(c, context + 1 + HASH, EMPTY, HPKE(kem, "info_hash"), info));
    PL_TRY(extract(c, s->prk, PL_ARR(s->shared), HPKE(kem, "secret"), EMPTY));
    PL_TRY(expand(c, s->key, s->prk, HPKE(kem, "key"), PL_ARR(context), PL_AES_KEY_BYTES));
    return expand(c, s->nonce, s->prk, HPKE(kem, "base_nonce"), PL_ARR(context), PL_GCM_IV_BYTES);
}

static void forget(struct secrets *s)
{
    pl_wipe(s, sizeof(*s));
    pl_crypto_clear_stack();
}

pl_err pl_hpke_keypair(struct pl_crypto *c, struct pl_hpke_private *out_priv,
                       struct pl_hpke_public *out_pub, enum pl_hpke_kem kem,
                       const uint8_t seed[static PL_HPKE_SEED_BYTES])
{
    struct secrets s PL_CLEANUP(forget) = {0};
    *out_pub = (struct pl_hpke_public){.kem = kem};
    if (kem == PL_HPKE_HYBRID) {
        PL_TRY(hybrid_expand(c, &s, out_pub->key + PL_ML_KEM_PUB_BYTES, seed));
        PL_TRY(pl_ml_kem_public(c, out_pub->key, s.expanded));
    } else {
        PL_TRY(derive_pair(c, &s, out_pub->key, seed));
    }
    out_priv->kem = kem;
    memcpy(out_priv->key, kem == PL_HPKE_HYBRID ? seed : s.ephemeral, PL_HPKE_PRIV_BYTES);
    return PL_OK;
}

void pl_hpke_choose(struct pl_crypto *c, struct pl_hpke_public *out,
                    const uint8_t x25519[static PL_X25519_BYTES], struct pl_span hybrid)
{
    PL_ASSERT(hybrid.n == 0 || hybrid.n == PL_HPKE_HYBRID_PUB_BYTES);
    const bool both_can = hybrid.n && pl_has_post_quantum(c);
    *out = (struct pl_hpke_public){.kem = both_can ? PL_HPKE_HYBRID : PL_HPKE_X25519};
    memcpy(out->key, both_can ? hybrid.p : x25519, both_can ? hybrid.n : POINT);
}

pl_err pl_hpke_seal(struct pl_crypto *c, uint8_t *out, const struct pl_hpke_public *recipient,
                    const uint8_t entropy[static PL_HPKE_ENTROPY_BYTES],
                    const struct pl_hpke_binding *binding, struct pl_span plain)
{
    struct secrets s PL_CLEANUP(forget) = {0};
    const enum pl_hpke_kem kem = recipient->kem;
    PL_TRY(kem == PL_HPKE_HYBRID ? hybrid_encapsulate(c, &s, out, recipient->key, entropy)
                                 : x25519_encapsulate(c, &s, out, recipient->key, entropy));
    PL_TRY(schedule(c, &s, kem, binding->info));
    return pl_gcm_seal(c, out + enc_bytes(kem), s.key, s.nonce, binding->aad, plain);
}

static pl_err decrypt(struct pl_crypto *c, uint8_t *out, struct secrets *s, enum pl_hpke_kem kem,
                      const struct pl_hpke_binding *binding, struct pl_span sealed)
{
    const struct pl_span ciphertext =
        pl_span_sub(sealed, enc_bytes(kem), sealed.n - enc_bytes(kem));
    PL_TRY(schedule(c, s, kem, binding->info));
    const pl_err e = pl_gcm_open(c, out, s->key, s->nonce, binding->aad, ciphertext);
    return pl_err_code(e) == PL_E_DECRYPT ? PL_FAIL(HPKE_OPEN) : e;
}

pl_err pl_hpke_open(struct pl_crypto *c, uint8_t *out, const struct pl_hpke_private *priv,
                    const struct pl_hpke_binding *binding, struct pl_span sealed)
{
    struct secrets s PL_CLEANUP(forget) = {0};
    uint8_t recipient[POINT];
    PL_REQUIRE(sealed.n >= pl_hpke_overhead(priv->kem), HPKE_OPEN);
    if (priv->kem == PL_HPKE_HYBRID) {
        PL_TRY(hybrid_decapsulate(c, &s, priv->key, sealed.p));
        return decrypt(c, out, &s, priv->kem, binding, sealed);
    }
    PL_TRY(public_key(recipient, priv->key));
    PL_REQUIRE(agree(&s, priv->key, sealed.p), HPKE_OPEN);
    PL_TRY(x25519_secret(c, &s, sealed.p, recipient));
    const pl_err e = decrypt(c, out, &s, priv->kem, binding, sealed);
    if (pl_err_code(e) != PL_E_HPKE_OPEN)
        return e;
    pl_hpke_mark(recipient); /* the secret covers the key as the sender saw it */
    PL_TRY(x25519_secret(c, &s, sealed.p, recipient));
    return decrypt(c, out, &s, priv->kem, binding, sealed);
}
