/* Algorithms and parameters are named by strings, which the headers of OpenSSL 3.0 lack. */
#include "crypto/lattice.h"
#include "crypto/internal.h"

#include <openssl/core_names.h>
#include <openssl/params.h>

#define ML_DSA "ML-DSA-65"
#define ML_KEM "ML-KEM-768"

static void free_pkey(EVP_PKEY **k) { EVP_PKEY_free(*k); }
static void free_ctx(EVP_PKEY_CTX **ctx) { EVP_PKEY_CTX_free(*ctx); }
static void free_md(EVP_MD_CTX **ctx) { EVP_MD_CTX_free(*ctx); }

static bool has_algorithm(const char *name)
{
    ERR_set_mark();
    EVP_KEYMGMT *found = EVP_KEYMGMT_fetch(NULL, name, NULL);
    const bool has = found != NULL;
    EVP_KEYMGMT_free(found);
    ERR_pop_to_mark();
    return has;
}

bool pl_has_post_quantum(struct pl_crypto *c)
{
    if (!c->post_quantum_known)
        c->post_quantum = has_algorithm(ML_DSA) && has_algorithm(ML_KEM);
    c->post_quantum_known = true;
    return c->post_quantum;
}

/* OpenSSL only reads the value. */
static OSSL_PARAM input(const char *name, struct pl_span value)
{
    // NOLINTNEXTLINE(performance-no-int-to-ptr): OSSL_PARAM has no constant form
    return OSSL_PARAM_construct_octet_string(name, (void *)(uintptr_t)value.p, value.n);
}

static pl_err from_seed(struct pl_crypto *c, EVP_PKEY **out, const char *name, struct pl_span seed)
{
    const OSSL_PARAM params[] = {input("seed", seed), OSSL_PARAM_END};
    PL_REQUIRE(pl_has_post_quantum(c), NO_POST_QUANTUM);
    EVP_PKEY_CTX *ctx PL_CLEANUP(free_ctx) = EVP_PKEY_CTX_new_from_name(NULL, name, NULL);
    PL_REQUIRE(ctx && EVP_PKEY_keygen_init(ctx) == 1, CRYPTO_FAILED);
    /* An unknown parameter is ignored, and the key would then be a random one. */
    PL_REQUIRE(OSSL_PARAM_locate_const(EVP_PKEY_CTX_settable_params(ctx), "seed"), CRYPTO_FAILED);
    PL_REQUIRE(EVP_PKEY_CTX_set_params(ctx, params) == 1 && EVP_PKEY_generate(ctx, out) == 1,
               CRYPTO_FAILED);
    return PL_OK;
}

static pl_err from_public(struct pl_crypto *c, EVP_PKEY **out, const char *name, struct pl_span pub)
{
    PL_REQUIRE(pl_has_post_quantum(c), NO_POST_QUANTUM);
    *out = EVP_PKEY_new_raw_public_key_ex(NULL, name, NULL, pub.p, pub.n);
    ERR_clear_error();
    PL_REQUIRE(*out, KEY_VALUE);
    return PL_OK;
}

static pl_err get_public(const EVP_PKEY *key, uint8_t *out, size_t n)
{
    size_t got = 0;
    PL_REQUIRE(EVP_PKEY_get_octet_string_param(key, OSSL_PKEY_PARAM_PUB_KEY, out, n, &got) == 1 &&
                   got == n,
               CRYPTO_FAILED);
    return PL_OK;
}

/* ---- ML-DSA: a struct pl_ml_dsa is an EVP_PKEY ----------------------------------------------- */

pl_err pl_ml_dsa_open(struct pl_crypto *c, struct pl_ml_dsa **out,
                      const uint8_t seed[static PL_ML_DSA_SEED_BYTES])
{
    EVP_PKEY *key = NULL;
    const pl_err e = from_seed(c, &key, ML_DSA, pl_span(seed, PL_ML_DSA_SEED_BYTES));
    *out = (struct pl_ml_dsa *)key;
    return e;
}

void pl_ml_dsa_close(struct pl_ml_dsa *key) { EVP_PKEY_free((EVP_PKEY *)key); }

pl_err pl_ml_dsa_public(struct pl_ml_dsa *key, uint8_t out[static PL_ML_DSA_PUB_BYTES])
{
    return get_public((EVP_PKEY *)key, out, PL_ML_DSA_PUB_BYTES);
}

/* OpenSSL takes a NULL message for an absent one. */
static const uint8_t *bytes_of(struct pl_span message)
{
    return message.n ? message.p : (const uint8_t *)"";
}

pl_err pl_ml_dsa_sign(struct pl_ml_dsa *key, uint8_t out[static PL_ML_DSA_SIG_BYTES],
                      struct pl_span message)
{
    EVP_MD_CTX *ctx PL_CLEANUP(free_md) = EVP_MD_CTX_new();
    size_t n = PL_ML_DSA_SIG_BYTES;
    PL_REQUIRE(ctx &&
                   EVP_DigestSignInit_ex(ctx, NULL, NULL, NULL, NULL, (EVP_PKEY *)key, NULL) == 1,
               CRYPTO_FAILED);
    PL_REQUIRE(EVP_DigestSign(ctx, out, &n, bytes_of(message), message.n) == 1 &&
                   n == PL_ML_DSA_SIG_BYTES,
               CRYPTO_FAILED);
    return PL_OK;
}

pl_err pl_ml_dsa_verify(struct pl_crypto *c, const uint8_t pub[static PL_ML_DSA_PUB_BYTES],
                        struct pl_span message, const uint8_t sig[static PL_ML_DSA_SIG_BYTES])
{
    EVP_PKEY *key PL_CLEANUP(free_pkey) = NULL;
    EVP_MD_CTX *ctx PL_CLEANUP(free_md) = EVP_MD_CTX_new();
    PL_TRY(from_public(c, &key, ML_DSA, pl_span(pub, PL_ML_DSA_PUB_BYTES)));
    PL_REQUIRE(ctx && EVP_DigestVerifyInit_ex(ctx, NULL, NULL, NULL, NULL, key, NULL) == 1,
               CRYPTO_FAILED);
    const int valid = EVP_DigestVerify(ctx, sig, PL_ML_DSA_SIG_BYTES, bytes_of(message), message.n);
    ERR_clear_error();
    PL_REQUIRE(valid == 1, SIGNATURE);
    return PL_OK;
}

/* ---- ML-KEM ---------------------------------------------------------------------------------- */

pl_err pl_ml_kem_public(struct pl_crypto *c, uint8_t out[static PL_ML_KEM_PUB_BYTES],
                        const uint8_t seed[static PL_ML_KEM_SEED_BYTES])
{
    EVP_PKEY *key PL_CLEANUP(free_pkey) = NULL;
    PL_TRY(from_seed(c, &key, ML_KEM, pl_span(seed, PL_ML_KEM_SEED_BYTES)));
    return get_public(key, out, PL_ML_KEM_PUB_BYTES);
}

pl_err pl_ml_kem_encapsulate(struct pl_crypto *c, uint8_t out_secret[static PL_ML_KEM_SECRET_BYTES],
                             uint8_t out[static PL_ML_KEM_CIPHERTEXT_BYTES],
                             const uint8_t pub[static PL_ML_KEM_PUB_BYTES],
                             const uint8_t entropy[static PL_ML_KEM_SECRET_BYTES])
{
    const OSSL_PARAM params[] = {input("ikme", pl_span(entropy, PL_ML_KEM_SECRET_BYTES)),
                                 OSSL_PARAM_END};
    EVP_PKEY *key PL_CLEANUP(free_pkey) = NULL;
    size_t n = PL_ML_KEM_CIPHERTEXT_BYTES, secret_n = PL_ML_KEM_SECRET_BYTES;
    PL_TRY(from_public(c, &key, ML_KEM, pl_span(pub, PL_ML_KEM_PUB_BYTES)));
    EVP_PKEY_CTX *ctx PL_CLEANUP(free_ctx) = EVP_PKEY_CTX_new_from_pkey(NULL, key, NULL);
    PL_REQUIRE(ctx && EVP_PKEY_encapsulate_init(ctx, params) == 1 &&
                   EVP_PKEY_encapsulate(ctx, out, &n, out_secret, &secret_n) == 1,
               CRYPTO_FAILED);
    return PL_OK;
}

pl_err pl_ml_kem_decapsulate(struct pl_crypto *c, uint8_t out_secret[static PL_ML_KEM_SECRET_BYTES],
                             const uint8_t seed[static PL_ML_KEM_SEED_BYTES],
                             const uint8_t in[static PL_ML_KEM_CIPHERTEXT_BYTES])
{
    EVP_PKEY *key PL_CLEANUP(free_pkey) = NULL;
    size_t n = PL_ML_KEM_SECRET_BYTES;
    PL_TRY(from_seed(c, &key, ML_KEM, pl_span(seed, PL_ML_KEM_SEED_BYTES)));
    EVP_PKEY_CTX *ctx PL_CLEANUP(free_ctx) = EVP_PKEY_CTX_new_from_pkey(NULL, key, NULL);
    PL_REQUIRE(ctx && EVP_PKEY_decapsulate_init(ctx, NULL) == 1 &&
                   EVP_PKEY_decapsulate(ctx, out_secret, &n, in, PL_ML_KEM_CIPHERTEXT_BYTES) == 1,
               CRYPTO_FAILED);
    return PL_OK;
}
