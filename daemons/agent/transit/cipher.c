/* The encryption that the agent does itself, under keys that a vault wraps.
 *
 * A plaintext that is too large for a vault gets a data key of its own:
 *
 *     envelope = "PLE" 0x01 || blob of the data key || AES-256-GCM ciphertext || tag (16)
 *
 * The versions of a key that came from Vault are kept as blobs too, and decrypt Vault's format:
 *
 *     nonce (12, or 24 for OpenBao's XChaCha20) || ciphertext || tag (16)
 *
 * The contexts of both kinds of blob start as one with a derivation context does, but with a length
 * that none can have. No request can therefore obtain such a key, or pass off its own. */
#include "daemons/agent/transit/transit.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <sodium/crypto_core_hchacha20.h>
#include <string.h>

#define MAGIC                PL_LIT("PLE\x01")
#define ENVELOPE_LENGTH      UINT32_C(0xffffffff)
#define OLDER_VERSION_LENGTH UINT32_C(0xfffffffe)

enum { KEY_BYTES = 32, NONCE_BYTES = 12, LONG_NONCE_BYTES = 24, TAG_BYTES = 16 };

static const struct cipher {
    const char *name;
    const EVP_CIPHER *(*get)(void);
    size_t nonce_bytes;
} ciphers[] = {
    {"aes256-gcm96", EVP_aes_256_gcm, NONCE_BYTES},
    {"aes128-gcm96", EVP_aes_128_gcm, NONCE_BYTES},
    {"chacha20-poly1305", EVP_chacha20_poly1305, NONCE_BYTES},
    {"xchacha20-poly1305", EVP_chacha20_poly1305, LONG_NONCE_BYTES},
};

static const struct cipher *cipher_of(const char *name)
{
    for (size_t i = 0; name && i < sizeof(ciphers) / sizeof(*ciphers); i++)
        if (strcmp(ciphers[i].name, name) == 0)
            return &ciphers[i];
    return NULL;
}

size_t transit_cipher_key_bytes(const char *name)
{
    return cipher_of(name) ? (size_t)EVP_CIPHER_get_key_length(cipher_of(name)->get()) : 0;
}

struct aead {
    const EVP_CIPHER *cipher;
    const uint8_t *key, *nonce;
    struct pl_span associated;
};

static void free_context(EVP_CIPHER_CTX **c) { EVP_CIPHER_CTX_free(*c); }

/* Sets *out to a new writer, which the caller frees. */
static pl_err run_aead(struct pl_wr *out, const struct aead *a, bool encrypt, struct pl_span in)
{
    EVP_CIPHER_CTX *c PL_CLEANUP(free_context) = EVP_CIPHER_CTX_new();
    uint8_t tag[TAG_BYTES];
    int ignored = 0;
    *out = pl_wr_heap(TRANSIT_BODY_MAX);
    PL_REQUIRE(encrypt || in.n >= TAG_BYTES, BLOB_FORMAT);
    const size_t n = encrypt ? in.n : in.n - TAG_BYTES;
    uint8_t *text = pl_wr_take(out, n + TAG_BYTES);
    PL_REQUIRE(c && text && EVP_CipherInit_ex(c, a->cipher, NULL, a->key, a->nonce, encrypt) == 1,
               NO_MEMORY);
    if (a->associated.n)
        PL_REQUIRE(EVP_CipherUpdate(c, NULL, &ignored, a->associated.p, (int)a->associated.n) == 1,
                   CRYPTO_FAILED);
    PL_REQUIRE(EVP_CipherUpdate(c, text, &ignored, in.p, (int)n) == 1, CRYPTO_FAILED);
    if (encrypt) {
        PL_REQUIRE(EVP_CipherFinal_ex(c, tag, &ignored) == 1 &&
                       EVP_CIPHER_CTX_ctrl(c, EVP_CTRL_AEAD_GET_TAG, TAG_BYTES, text + n) == 1,
                   CRYPTO_FAILED);
        return PL_OK;
    }
    out->n = n;
    memcpy(tag, in.p + n, sizeof(tag));
    PL_REQUIRE(EVP_CIPHER_CTX_ctrl(c, EVP_CTRL_AEAD_SET_TAG, TAG_BYTES, tag) == 1 &&
                   EVP_CipherFinal_ex(c, text + n, &ignored) == 1,
               BLOB_CONTEXT);
    return PL_OK;
}

/* ---- Envelopes ------------------------------------------------------------------------------- */

/* The key encrypts once, so its nonce may be constant. */
static struct aead data_key(const uint8_t *key)
{
    static const uint8_t nonce[NONCE_BYTES];
    return (struct aead){EVP_aes_256_gcm(), key, nonce, {0}};
}

static pl_err bind_envelope(struct transit_item *item)
{
    struct pl_wr *w = &item->envelope_context;
    *w = pl_wr_heap(PL_HSM_CONTEXT_MAX);
    pl_wr_bytes(w, PL_ARR(TRANSIT_CONTEXT_MARKER));
    pl_wr_be32(w, ENVELOPE_LENGTH);
    uint8_t *digest = pl_wr_take(w, KEY_BYTES);
    PL_REQUIRE(digest &&
                   EVP_Digest(item->context.p, item->context.n, digest, NULL, EVP_sha256(), NULL),
               NO_MEMORY);
    return PL_OK;
}

pl_err transit_envelope_seal(struct transit_item *item)
{
    struct pl_wr plaintext PL_CLEANUP(pl_wr_free) = item->data;
    item->data = pl_wr_heap(KEY_BYTES);
    uint8_t *key = pl_wr_take(&item->data, KEY_BYTES);
    PL_REQUIRE(key, NO_MEMORY);
    PL_TRY(pl_random(key, KEY_BYTES));
    const struct aead a = data_key(key);
    PL_TRY(run_aead(&item->envelope, &a, true, pl_wr_span(&plaintext)));
    return bind_envelope(item);
}

void transit_envelope_join(struct pl_wr *out, const struct transit_item *item, struct pl_span blob)
{
    pl_wr_bytes(out, item->envelope.n ? MAGIC : PL_LIT(""));
    pl_wr_bytes(out, blob);
    pl_wr_bytes(out, pl_wr_span(&item->envelope));
}

pl_err transit_envelope_split(struct transit_item *item, const struct agent_key *key)
{
    const size_t overhead = pl_hsm_key_blob_overhead(key->handle);
    struct pl_rd r = pl_rd(pl_wr_span(&item->data));
    if (!pl_span_eq(pl_rd_bytes(&r, MAGIC.n), MAGIC)) {
        PL_REQUIRE(item->data.n <= PL_HSM_WRAP_MAX + overhead, BLOB_FORMAT);
        return PL_OK;
    }
    const struct pl_span blob = pl_rd_bytes(&r, KEY_BYTES + overhead);
    PL_REQUIRE(!r.bad && pl_rd_left(&r) >= TAG_BYTES, BLOB_FORMAT);
    item->envelope = pl_wr_heap(TRANSIT_BODY_MAX);
    pl_wr_bytes(&item->envelope, pl_rd_bytes(&r, pl_rd_left(&r)));
    PL_TRY(pl_wr_end(&item->envelope));
    memmove(item->data.p, blob.p, blob.n);
    item->data.n = blob.n;
    return bind_envelope(item);
}

pl_err transit_envelope_open(struct pl_wr *out, struct transit_item *item, struct pl_span key)
{
    const struct aead a = data_key(key.p);
    PL_REQUIRE(key.n == KEY_BYTES, BLOB_FORMAT);
    PL_TRY(run_aead(out, &a, false, pl_wr_span(&item->envelope)));
    pl_wr_free(&item->envelope);
    pl_wr_free(&item->envelope_context);
    item->envelope = item->envelope_context = (struct pl_wr){0};
    return PL_OK;
}

/* ---- Vault's ciphertexts --------------------------------------------------------------------- */

pl_err transit_older_call(struct pl_hsm_result **out, const struct transit_exchange *x,
                          struct agent_key *key, enum pl_hsm_op op, uint32_t version,
                          struct pl_span data)
{
    uint8_t context[sizeof(TRANSIT_CONTEXT_MARKER) + 2 * sizeof(uint32_t)];
    struct pl_wr w = pl_wr_fixed(context, sizeof(context));
    pl_wr_bytes(&w, PL_ARR(TRANSIT_CONTEXT_MARKER));
    pl_wr_be32(&w, OLDER_VERSION_LENGTH);
    pl_wr_be32(&w, version);
    const struct pl_hsm_call call = {
        .op = op, .data = agent_bytes(data), .options = &PL_HSM_OPTIONS(.context = {w.p, w.n})};
    return agent_call(out, x->client, key, &call, 1);
}

/* HKDF-SHA-256 without a salt, with the context as its info. One block covers every cipher's key.
 */
static pl_err derive(struct pl_wr *out, struct pl_span key, struct pl_span context)
{
    static const uint8_t no_salt[KEY_BYTES];
    struct pl_wr info PL_CLEANUP(pl_wr_free) = pl_wr_heap(context.n + 1);
    uint8_t *derived = pl_wr_take(out, (size_t)2 * KEY_BYTES);
    pl_wr_bytes(&info, context);
    pl_wr_u8(&info, 1);
    PL_REQUIRE(derived && !info.bad, NO_MEMORY);
    uint8_t *extracted = derived + KEY_BYTES;
    PL_REQUIRE(HMAC(EVP_sha256(), no_salt, sizeof(no_salt), key.p, key.n, extracted, NULL) &&
                   HMAC(EVP_sha256(), extracted, KEY_BYTES, info.p, info.n, derived, NULL),
               CRYPTO_FAILED);
    return PL_OK;
}

/* OpenSSL lacks XChaCha20, which is ChaCha20 under a key that the start of the long nonce derives
 * (draft-irtf-cfrg-xchacha, section 2.3). */
static pl_err open_with_long_nonce(struct pl_wr *out, struct aead a, struct pl_span in)
{
    enum { HEAD = crypto_core_hchacha20_INPUTBYTES, TAIL = LONG_NONCE_BYTES - HEAD };
    uint8_t key[KEY_BYTES], nonce[NONCE_BYTES] = {0};
    crypto_core_hchacha20(key, a.nonce, a.key, NULL);
    memcpy(nonce + NONCE_BYTES - TAIL, a.nonce + HEAD, TAIL);
    const pl_err e = run_aead(out, &(struct aead){a.cipher, key, nonce, a.associated}, false, in);
    pl_wipe(key, sizeof(key));
    return e;
}

pl_err transit_older_decrypt(struct pl_wr *out, const struct transit_settings *s,
                             struct pl_span key, const struct transit_item *item)
{
    struct pl_wr derived PL_CLEANUP(pl_wr_free) = pl_wr_heap((size_t)2 * KEY_BYTES);
    const char *name = json_string_value(json_object_get(s->file, "cipher"));
    const struct pl_span in = pl_wr_span(&item->data);
    PL_REQUIRE(key.n > 0 && key.n == transit_cipher_key_bytes(name), KEY_SIZE);
    const struct cipher *c = cipher_of(name);
    PL_REQUIRE(in.n >= c->nonce_bytes + TAG_BYTES, BLOB_FORMAT);
    if (s->derived)
        PL_TRY(derive(&derived, key, item->derivation));
    const struct aead a = {c->get(), s->derived ? derived.p : key.p, in.p, item->associated};
    const struct pl_span sealed = pl_span_sub(in, c->nonce_bytes, in.n - c->nonce_bytes);
    return c->nonce_bytes == NONCE_BYTES ? run_aead(out, &a, false, sealed)
                                         : open_with_long_nonce(out, a, sealed);
}
