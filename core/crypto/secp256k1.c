#include "crypto/internal.h"
#include "crypto/secp256k1.h"

#include <openssl/ripemd.h>
#include <secp256k1.h>
#include <secp256k1_extrakeys.h>
#include <secp256k1_recovery.h>
#include <secp256k1_schnorrsig.h>
#include <sodium.h>
#include <string.h>

static_assert(sizeof(secp256k1_keypair) == PL_BIP340_PAIR_BYTES, "a pair is a secp256k1_keypair");

/* Whether a secret scalar is valid is public: the caller reports it. */
static bool succeeded(int result)
{
    pl_ct_declassify(&result, sizeof(result));
    return result == 1;
}

/* Only multiplying the generator by a secret needs a context. The first entropy that a signature
 * brings also blinds that multiplication, which changes no result. */
static pl_err start(struct pl_crypto *c, const uint8_t *entropy)
{
    if (!c->secp256k1) {
        c->secp256k1 = secp256k1_context_create(SECP256K1_CONTEXT_NONE);
        c->secp256k1_free = secp256k1_context_destroy;
        PL_REQUIRE(c->secp256k1, CRYPTO_INIT);
    }
    if (entropy && !c->secp256k1_blinded) {
        PL_REQUIRE(succeeded(secp256k1_context_randomize(c->secp256k1, entropy)), CRYPTO_INIT);
        c->secp256k1_blinded = true;
    }
    return PL_OK;
}

static bool read_point(secp256k1_pubkey *out, const uint8_t *pub)
{
    uint8_t sec1[1 + PL_SECP256K1_PUB_BYTES] = {SECP256K1_TAG_PUBKEY_UNCOMPRESSED};
    memcpy(sec1 + 1, pub, PL_SECP256K1_PUB_BYTES);
    return secp256k1_ec_pubkey_parse(secp256k1_context_static, out, sec1, sizeof(sec1)) == 1;
}

static void write_point(uint8_t *out, const secp256k1_pubkey *point)
{
    uint8_t sec1[1 + PL_SECP256K1_PUB_BYTES];
    size_t n = sizeof(sec1);
    pl_ct_declassify(point, sizeof(*point)); /* a public key */
    (void)secp256k1_ec_pubkey_serialize(secp256k1_context_static, sec1, &n, point,
                                        SECP256K1_EC_UNCOMPRESSED); /* cannot fail */
    memcpy(out, sec1 + 1, PL_SECP256K1_PUB_BYTES);
}

pl_err pl_secp256k1_public(struct pl_crypto *c, uint8_t out[static 64],
                           const uint8_t priv[static 32])
{
    secp256k1_pubkey point;
    PL_TRY(start(c, NULL));
    PL_REQUIRE(succeeded(secp256k1_ec_pubkey_create(c->secp256k1, &point, priv)), KEY_VALUE);
    write_point(out, &point);
    return PL_OK;
}

bool pl_secp256k1_on_curve(const uint8_t pub[static 64])
{
    secp256k1_pubkey point;
    return read_point(&point, pub);
}

pl_err pl_secp256k1_sign(struct pl_crypto *c, uint8_t out[static 64], const uint8_t priv[static 32],
                         const uint8_t digest[static 32], const uint8_t *entropy)
{
    secp256k1_ecdsa_signature sig;
    PL_TRY(start(c, entropy));
    PL_REQUIRE(succeeded(secp256k1_ecdsa_sign(c->secp256k1, &sig, digest, priv, NULL, entropy)),
               KEY_VALUE);
    (void)secp256k1_ecdsa_signature_serialize_compact(c->secp256k1, out, &sig); /* cannot fail */
    return PL_OK;
}

pl_err pl_secp256k1_verify(const uint8_t pub[static 64], const uint8_t digest[static 32],
                           const uint8_t sig[static 64])
{
    const secp256k1_context *context = secp256k1_context_static;
    secp256k1_pubkey point;
    secp256k1_ecdsa_signature parsed;
    PL_REQUIRE(read_point(&point, pub), KEY_VALUE);
    PL_REQUIRE(secp256k1_ecdsa_signature_parse_compact(context, &parsed, sig) == 1, SIGNATURE);
    PL_REQUIRE(secp256k1_ecdsa_verify(context, &parsed, digest, &point) == 1, SIGNATURE);
    return PL_OK;
}

pl_err pl_secp256k1_sign_recoverable(struct pl_crypto *c, uint8_t out[static 65],
                                     const uint8_t priv[static 32], const uint8_t digest[static 32],
                                     const uint8_t *entropy)
{
    secp256k1_ecdsa_recoverable_signature sig;
    int id = 0;
    PL_TRY(start(c, entropy));
    PL_REQUIRE(succeeded(secp256k1_ecdsa_sign_recoverable(c->secp256k1, &sig, digest, priv, NULL,
                                                          entropy)),
               KEY_VALUE);
    (void)secp256k1_ecdsa_recoverable_signature_serialize_compact(c->secp256k1, out, &id, &sig);
    out[64] = (uint8_t)id;
    return PL_OK;
}

pl_err pl_secp256k1_verify_recoverable(const uint8_t pub[static 64],
                                       const uint8_t digest[static 32],
                                       const uint8_t sig[static 65])
{
    const secp256k1_context *context = secp256k1_context_static;
    secp256k1_ecdsa_recoverable_signature parsed;
    secp256k1_pubkey point;
    uint8_t recovered[PL_SECP256K1_PUB_BYTES];
    PL_TRY(pl_secp256k1_verify(pub, digest, sig));
    PL_REQUIRE(sig[64] <= 3 &&
                   secp256k1_ecdsa_recoverable_signature_parse_compact(context, &parsed, sig,
                                                                       sig[64]) == 1 &&
                   secp256k1_ecdsa_recover(context, &point, &parsed, digest) == 1,
               SIGNATURE);
    write_point(recovered, &point);
    PL_REQUIRE(memcmp(recovered, pub, sizeof(recovered)) == 0, SIGNATURE);
    return PL_OK;
}

pl_err pl_bip340_pair(struct pl_crypto *c, uint8_t out[static PL_BIP340_PAIR_BYTES],
                      const uint8_t priv[static 32])
{
    PL_TRY(start(c, NULL));
    PL_REQUIRE(succeeded(secp256k1_keypair_create(c->secp256k1, (secp256k1_keypair *)out, priv)),
               KEY_VALUE);
    return PL_OK;
}

pl_err pl_bip340_sign(struct pl_crypto *c, uint8_t out[static 64],
                      const uint8_t pair[static PL_BIP340_PAIR_BYTES], struct pl_span message,
                      const uint8_t *aux)
{
    uint8_t aux_rand[32] = {0};
    secp256k1_schnorrsig_extraparams params = SECP256K1_SCHNORRSIG_EXTRAPARAMS_INIT;
    PL_TRY(start(c, aux));
    if (aux)
        memcpy(aux_rand, aux, sizeof(aux_rand));
    params.ndata = aux_rand;
    PL_REQUIRE(
        succeeded(secp256k1_schnorrsig_sign_custom(c->secp256k1, out, message.p, message.n,
                                                   (const secp256k1_keypair *)pair, &params)),
        CRYPTO_FAILED);
    return PL_OK;
}

pl_err pl_bip340_verify(const uint8_t x[static 32], struct pl_span message,
                        const uint8_t sig[static 64])
{
    const secp256k1_context *context = secp256k1_context_static;
    secp256k1_xonly_pubkey point;
    PL_REQUIRE(secp256k1_xonly_pubkey_parse(context, &point, x) == 1, KEY_VALUE);
    PL_REQUIRE(secp256k1_schnorrsig_verify(context, sig, message.p, message.n, &point) == 1,
               SIGNATURE);
    return PL_OK;
}

pl_err pl_secp256k1_add_private(uint8_t priv[static 32], const uint8_t tweak[static 32])
{
    PL_REQUIRE(succeeded(secp256k1_ec_seckey_tweak_add(secp256k1_context_static, priv, tweak)),
               KEY_VALUE);
    return PL_OK;
}

pl_err pl_secp256k1_add_public(uint8_t pub[static 64], const uint8_t tweak[static 32])
{
    secp256k1_pubkey point;
    PL_REQUIRE(read_point(&point, pub), KEY_VALUE);
    PL_REQUIRE(secp256k1_ec_pubkey_tweak_add(secp256k1_context_static, &point, tweak) == 1,
               KEY_VALUE);
    write_point(pub, &point);
    return PL_OK;
}

pl_err pl_hmac_sha512(uint8_t out[static PL_SHA512_BYTES], struct pl_span key,
                      struct pl_span message)
{
    crypto_auth_hmacsha512_state state;
    const bool ok = crypto_auth_hmacsha512_init(&state, key.p, key.n) == 0 &&
                    crypto_auth_hmacsha512_update(&state, message.p, message.n) == 0 &&
                    crypto_auth_hmacsha512_final(&state, out) == 0;
    pl_wipe(&state, sizeof(state));
    PL_REQUIRE(ok, CRYPTO_FAILED);
    return PL_OK;
}

/* Not through EVP: before OpenSSL 3.0.7 only the legacy provider has RIPEMD-160. */
pl_err pl_hash160(struct pl_crypto *c, uint8_t out[static PL_HASH160_BYTES], struct pl_span in)
{
    uint8_t inner[PL_SHA256_BYTES];
    RIPEMD160_CTX state;
    PL_TRY(pl_sha256_one(c, inner, in));
    PL_REQUIRE(RIPEMD160_Init(&state) == 1 && RIPEMD160_Update(&state, inner, sizeof(inner)) == 1 &&
                   RIPEMD160_Final(out, &state) == 1,
               CRYPTO_FAILED);
    return PL_OK;
}
