#include "crypto/internal.h"
#include "crypto/signer.h"
#include "crypto/verified.h"

#include <openssl/sha.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

static bool fetch(struct pl_crypto *c)
{
    c->sha256 = EVP_MD_fetch(NULL, "SHA2-256", NULL);
    c->sha384 = EVP_MD_fetch(NULL, "SHA2-384", NULL);
    c->sha512 = EVP_MD_fetch(NULL, "SHA2-512", NULL);
    c->gcm = EVP_CIPHER_fetch(NULL, "AES-256-GCM", NULL);
    c->block = EVP_CIPHER_fetch(NULL, "AES-256-ECB", NULL);
    c->md = EVP_MD_CTX_new();
    c->cipher = EVP_CIPHER_CTX_new();
    c->bn = BN_CTX_secure_new();
    return c->sha256 && c->sha384 && c->sha512 && c->gcm && c->block && c->md && c->cipher && c->bn;
}

void pl_crypto_skip_exit_cleanup(void)
{
    /* If this fails, so does pl_crypto_new. */
    (void)OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, NULL);
}

pl_err pl_crypto_new(struct pl_crypto **out)
{
    *out = NULL;
    /* No configuration file: a variable would name one, and it would name code to load. */
    PL_REQUIRE(OPENSSL_init_crypto(OPENSSL_INIT_NO_LOAD_CONFIG, NULL) == 1, CRYPTO_INIT);
    PL_REQUIRE(sodium_init() >= 0, CRYPTO_INIT);
    struct pl_crypto *c = calloc(1, sizeof(*c));
    PL_REQUIRE(c, NO_MEMORY);
    if (!fetch(c)) {
        pl_crypto_free(c);
        return PL_FAIL(CRYPTO_INIT);
    }
    c->verified = &pl_verified_by_client; /* NULL unless the program defines it */
    *out = c;
    return PL_OK;
}

static void free_one(struct pl_crypto *c)
{
    if (!c)
        return;
    if (c->secp256k1)
        c->secp256k1_free(c->secp256k1);
    free(c->own_verified);
    EC_KEY_free(c->spare_signer);
    for (size_t i = 0; i < PL_KEPT_KEYS; i++)
        EVP_PKEY_CTX_free(c->kept[i].verify);
    for (size_t i = 0; i < PL_KEPT_BLINDINGS; i++)
        pl_kept_blinding_free(&c->blindings[i]);
    BN_CTX_free(c->bn);
    EVP_CIPHER_CTX_free(c->cipher);
    EVP_MD_CTX_free(c->md);
    EC_GROUP_free(c->group);
    EC_GROUP_free(c->p384);
    EVP_CIPHER_free(c->gcm);
    EVP_CIPHER_free(c->block);
    EVP_CIPHER_free(c->siv);
    EVP_MD_free(c->sha512);
    EVP_MD_free(c->sha384);
    EVP_MD_free(c->sha256);
    free(c->points);
    free(c);
}

void pl_crypto_free(struct pl_crypto *c)
{
    free_one(c ? c->remembering : NULL);
    free_one(c);
}

/* Not instrumented: AddressSanitizer would move the array off the real stack. */
__attribute__((noinline, no_sanitize_address)) void pl_crypto_clear_stack(void)
{
    uint8_t below[16384] __attribute__((uninitialized)); /* or the compiler clears it too */
    pl_wipe(below, sizeof(below));
}

static pl_err digest(struct pl_crypto *c, const EVP_MD *md, uint8_t *out,
                     const struct pl_span *parts, size_t n)
{
    PL_REQUIRE(EVP_DigestInit_ex2(c->md, md, NULL) == 1, CRYPTO_FAILED);
    for (size_t i = 0; i < n; i++)
        PL_REQUIRE(EVP_DigestUpdate(c->md, parts[i].p, parts[i].n) == 1, CRYPTO_FAILED);
    PL_REQUIRE(EVP_DigestFinal_ex(c->md, out, NULL) == 1, CRYPTO_FAILED);
    return PL_OK;
}

/* Hashes the parts into `state`, ends and wipes it. For inputs of a few blocks, EVP's allocation
 * and dispatch cost more than the hash, and every log entry needs several. */
static pl_err sha256_end(uint8_t *out, SHA256_CTX *state, const struct pl_span *parts, size_t n)
{
    bool ok = true;
    for (size_t i = 0; ok && i < n; i++)
        ok = SHA256_Update(state, parts[i].p, parts[i].n) == 1;
    ok = ok && SHA256_Final(out, state) == 1;
    pl_wipe(state, sizeof(*state));
    PL_REQUIRE(ok, CRYPTO_FAILED);
    return PL_OK;
}

pl_err pl_sha256(struct pl_crypto *c, uint8_t out[static PL_SHA256_BYTES],
                 const struct pl_span *parts, size_t n)
{
    SHA256_CTX state;
    (void)c;
    PL_REQUIRE(SHA256_Init(&state) == 1, CRYPTO_FAILED);
    return sha256_end(out, &state, parts, n);
}

pl_err pl_sha384(struct pl_crypto *c, uint8_t out[static PL_SHA384_BYTES],
                 const struct pl_span *parts, size_t n)
{
    return digest(c, c->sha384, out, parts, n);
}

pl_err pl_sha512(struct pl_crypto *c, uint8_t out[static PL_SHA512_BYTES],
                 const struct pl_span *parts, size_t n)
{
    return digest(c, c->sha512, out, parts, n);
}

pl_err pl_insecure_sha1(struct pl_crypto *c, uint8_t out[static PL_SHA1_BYTES],
                        const struct pl_span *parts, size_t n)
{
    return digest(c, EVP_sha1(), out, parts, n);
}

pl_err pl_sha256_one(struct pl_crypto *c, uint8_t out[static PL_SHA256_BYTES], struct pl_span in)
{
    return pl_sha256(c, out, &in, 1);
}

pl_err pl_sha2(struct pl_crypto *c, uint8_t *out, size_t bytes, struct pl_span in)
{
    PL_ASSERT(bytes == PL_SHA256_BYTES || bytes == PL_SHA384_BYTES || bytes == PL_SHA512_BYTES);
    if (bytes == PL_SHA256_BYTES)
        return pl_sha256_one(c, out, in);
    return digest(c, bytes == PL_SHA384_BYTES ? c->sha384 : c->sha512, out, &in, 1);
}

static pl_err hash_pad(uint8_t *out_state, const uint8_t key[static SHA256_CBLOCK], uint8_t mask)
{
    SHA256_CTX state;
    uint8_t pad[SHA256_CBLOCK];
    _Static_assert(sizeof(struct pl_hmac_key) == 2 * sizeof(state), "it holds two states");
    for (size_t i = 0; i < sizeof(pad); i++)
        pad[i] = key[i] ^ mask;
    const bool ok = SHA256_Init(&state) == 1 && SHA256_Update(&state, pad, sizeof(pad)) == 1;
    memcpy(out_state, &state, sizeof(state));
    pl_wipe(&state, sizeof(state));
    pl_wipe(pad, sizeof(pad));
    PL_REQUIRE(ok, CRYPTO_FAILED);
    return PL_OK;
}

/* RFC 2104. */
pl_err pl_hmac_prepare(struct pl_hmac_key *out, struct pl_span key)
{
    enum { IPAD = 0x36, OPAD = 0x5c };
    uint8_t block[SHA256_CBLOCK] = {0};
    if (key.n > sizeof(block))
        PL_TRY(pl_sha256_one(NULL, block, key));
    else if (key.n)
        memcpy(block, key.p, key.n);
    pl_err e = hash_pad(out->inner, block, IPAD);
    if (e == PL_OK)
        e = hash_pad(out->outer, block, OPAD);
    pl_wipe(block, sizeof(block));
    return e;
}

pl_err pl_hmac_with(const struct pl_hmac_key *key, uint8_t out[static PL_SHA256_BYTES],
                    const struct pl_span *parts, size_t n)
{
    SHA256_CTX state;
    uint8_t inner[PL_SHA256_BYTES];
    memcpy(&state, key->inner, sizeof(state));
    PL_TRY(sha256_end(inner, &state, parts, n));
    memcpy(&state, key->outer, sizeof(state));
    const pl_err e = sha256_end(out, &state, &(struct pl_span){inner, sizeof(inner)}, 1);
    pl_wipe(inner, sizeof(inner));
    return e;
}

pl_err pl_hmac(struct pl_crypto *c, uint8_t out[static PL_SHA256_BYTES], struct pl_span key,
               const struct pl_span *parts, size_t n)
{
    struct pl_hmac_key prepared;
    (void)c;
    pl_err e = pl_hmac_prepare(&prepared, key);
    if (e == PL_OK)
        e = pl_hmac_with(&prepared, out, parts, n);
    pl_wipe(&prepared, sizeof(prepared));
    return e;
}

pl_err pl_hkdf(struct pl_crypto *c, uint8_t *out, size_t out_n, struct pl_span ikm,
               struct pl_span salt, struct pl_span info)
{
    uint8_t prk[PL_SHA256_BYTES], t[PL_SHA256_BYTES];
    pl_err e = pl_hmac(c, prk, salt, &ikm, 1);
    PL_ASSERT(out_n <= 255 * sizeof(t));
    for (size_t done = 0, i = 1; e == PL_OK && done < out_n; i++) {
        uint8_t counter = (uint8_t)i;
        const struct pl_span parts[] = {pl_span(t, i == 1 ? 0 : sizeof(t)), info,
                                        pl_span(&counter, 1)};
        size_t n = out_n - done < sizeof(t) ? out_n - done : sizeof(t);
        e = pl_hmac(c, t, PL_ARR(prk), parts, 3);
        if (e == PL_OK)
            memcpy(out + done, t, n);
        done += n;
    }
    pl_wipe(prk, sizeof(prk));
    pl_wipe(t, sizeof(t));
    return e;
}

void pl_gcm_hold(struct pl_crypto *c, const uint8_t *key)
{
    pl_gcm_release(c);
    c->held_key = key;
}

static void reset_cipher(struct pl_crypto *c)
{
    EVP_CIPHER_CTX_reset(c->cipher);
    c->has_held_key = false;
}

void pl_gcm_release(struct pl_crypto *c)
{
    if (c->has_held_key)
        reset_cipher(c);
    c->held_key = NULL;
}

static bool can_hold(const struct pl_crypto *c, const struct pl_gcm_params *p)
{
    return p->key == c->held_key && p->iv.n == PL_GCM_IV_BYTES;
}

static void gcm_end(struct pl_crypto *c, const struct pl_gcm_params *p, bool ok)
{
    if (ok && can_hold(c, p))
        c->has_held_key = true;
    else
        reset_cipher(c);
}

static bool gcm_init(struct pl_crypto *c, int seal, const struct pl_gcm_params *p)
{
    if (c->has_held_key && can_hold(c, p))
        return EVP_CipherInit_ex2(c->cipher, NULL, NULL, p->iv.p, seal, NULL) == 1;
    if (c->has_held_key)
        reset_cipher(c);
    if (p->iv.n == PL_GCM_IV_BYTES)
        return EVP_CipherInit_ex2(c->cipher, c->gcm, p->key, p->iv.p, seal, NULL) == 1;
    return p->iv.n <= INT32_MAX &&
           EVP_CipherInit_ex2(c->cipher, c->gcm, NULL, NULL, seal, NULL) == 1 &&
           EVP_CIPHER_CTX_ctrl(c->cipher, EVP_CTRL_AEAD_SET_IVLEN, (int)p->iv.n, NULL) == 1 &&
           EVP_CipherInit_ex2(c->cipher, NULL, p->key, p->iv.p, seal, NULL) == 1;
}

static bool gcm_aad(struct pl_crypto *c, struct pl_span aad)
{
    int n;
    return aad.n <= INT32_MAX &&
           (aad.n == 0 || EVP_CipherUpdate(c->cipher, NULL, &n, aad.p, (int)aad.n) == 1);
}

static bool gcm_start(struct pl_crypto *c, int seal, const struct pl_gcm_params *p)
{
    return gcm_init(c, seal, p) && gcm_aad(c, p->aad[0]) && gcm_aad(c, p->aad[1]);
}

static bool gcm_run(struct pl_crypto *c, uint8_t *out, struct pl_span in)
{
    int n = 0;
    return in.n <= INT32_MAX &&
           (in.n == 0 || EVP_CipherUpdate(c->cipher, out, &n, in.p, (int)in.n) == 1) &&
           (size_t)n == in.n;
}

pl_err pl_gcm_encrypt(struct pl_crypto *c, uint8_t *out, const struct pl_gcm_params *p,
                      struct pl_span in)
{
    int n;
    uint8_t end[16], *tag = out + in.n;
    bool ok = gcm_start(c, 1, p) && gcm_run(c, out, in) &&
              EVP_CipherFinal_ex(c->cipher, end, &n) == 1 &&
              EVP_CIPHER_CTX_ctrl(c->cipher, EVP_CTRL_AEAD_GET_TAG, PL_GCM_TAG_BYTES, tag) == 1;
    if (!ok)
        pl_wipe(out, in.n);
    gcm_end(c, p, ok);
    PL_REQUIRE(ok, CRYPTO_FAILED);
    return PL_OK;
}

pl_err pl_gcm_decrypt(struct pl_crypto *c, uint8_t *out, const struct pl_gcm_params *p,
                      struct pl_span in)
{
    int n;
    uint8_t end[16], tag[PL_GCM_TAG_BYTES];
    PL_REQUIRE(in.n >= sizeof(tag), DECRYPT);
    in.n -= sizeof(tag);
    memcpy(tag, in.p + in.n, sizeof(tag));
    bool ok = gcm_start(c, 0, p) && gcm_run(c, out, in) &&
              EVP_CIPHER_CTX_ctrl(c->cipher, EVP_CTRL_AEAD_SET_TAG, PL_GCM_TAG_BYTES, tag) == 1;
    bool authentic = ok && EVP_CipherFinal_ex(c->cipher, end, &n) == 1;
    if (!authentic)
        pl_wipe(out, in.n);
    gcm_end(c, p, authentic);
    PL_REQUIRE(ok, CRYPTO_FAILED);
    PL_REQUIRE(authentic, DECRYPT);
    return PL_OK;
}

pl_err pl_gcm_seal(struct pl_crypto *c, uint8_t *out, const uint8_t key[static PL_AES_KEY_BYTES],
                   const uint8_t iv[static PL_GCM_IV_BYTES], struct pl_span aad, struct pl_span in)
{
    const struct pl_gcm_params p = {.key = key, .iv = pl_span(iv, PL_GCM_IV_BYTES), .aad = {aad}};
    return pl_gcm_encrypt(c, out, &p, in);
}

pl_err pl_gcm_open(struct pl_crypto *c, uint8_t *out, const uint8_t key[static PL_AES_KEY_BYTES],
                   const uint8_t iv[static PL_GCM_IV_BYTES], struct pl_span aad, struct pl_span in)
{
    const struct pl_gcm_params p = {.key = key, .iv = pl_span(iv, PL_GCM_IV_BYTES), .aad = {aad}};
    return pl_gcm_decrypt(c, out, &p, in);
}

pl_err pl_aes_block(struct pl_crypto *c, uint8_t out[static PL_AES_BLOCK_BYTES],
                    const uint8_t key[static PL_AES_KEY_BYTES],
                    const uint8_t in[static PL_AES_BLOCK_BYTES], bool back)
{
    int n = 0;
    reset_cipher(c);
    bool ok = EVP_CipherInit_ex2(c->cipher, c->block, key, NULL, !back, NULL) == 1 &&
              EVP_CIPHER_CTX_set_padding(c->cipher, 0) == 1 &&
              EVP_CipherUpdate(c->cipher, out, &n, in, PL_AES_BLOCK_BYTES) == 1;
    EVP_CIPHER_CTX_reset(c->cipher);
    PL_REQUIRE(ok && n == PL_AES_BLOCK_BYTES, CRYPTO_FAILED);
    return PL_OK;
}
