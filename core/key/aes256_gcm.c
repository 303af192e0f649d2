/* aes256_gcm: self-describing blobs, and plain AES-256-GCM (SP 800-38D).
 *
 *   blob   = "PLW" 0x01 || be32(version) || IV (12) || ciphertext || tag (16)
 *   AAD    = "PLW" 0x01 || be32(version) || key id (32) || context
 *   subkey = HMAC-SHA-256(key, "pleiad wrap 1")
 *
 * Blobs are encrypted under the subkey. Under the key itself, a caller of the raw operations could
 * supply the AAD above and so open or forge a blob for any context. */
#include "crypto/signer.h"
#include "key/internal.h"

#include <string.h>

#define MAGIC PL_LIT("PLW\x01")
enum { HEADER_BYTES = 8, CIPHERTEXT_AT = HEADER_BYTES + PL_GCM_IV_BYTES };
static_assert(CIPHERTEXT_AT + PL_GCM_TAG_BYTES == PL_BLOB_OVERHEAD, "blob layout");

struct cache {
    uint8_t ready, subkey[PL_AES_KEY_BYTES];
    uint8_t aad[HEADER_BYTES + PL_KEY_ID_BYTES]; /* of the current operation, up to the context */
};

static pl_err import(struct pl_crypto *c, struct pl_key_material *out, struct pl_span raw)
{
    (void)c;
    PL_REQUIRE(raw.n == PL_AES_KEY_BYTES, KEY_SIZE);
    pl_material_set(out, raw, pl_span(NULL, 0));
    return PL_OK;
}

static pl_err generate(struct pl_crypto *c, struct pl_key_material *out, const uint8_t *entropy)
{
    return import(c, out, pl_span(entropy, PL_AES_KEY_BYTES));
}

/* Also leaves the blob's header at the start of the cached AAD. */
static pl_err blob_params(struct pl_open_key *k, struct pl_gcm_params *out,
                          const struct pl_blob_binding *binding, const uint8_t *iv)
{
    struct cache *cache = PL_KEY_CACHE(struct cache, k);
    if (!cache->ready) {
        const struct pl_span label = PL_LIT("pleiad wrap 1");
        PL_TRY(pl_hmac(k->crypto, cache->subkey, k->secret, &label, 1));
        cache->ready = 1;
        pl_gcm_hold(k->crypto, cache->subkey);
    }
    struct pl_wr aad = pl_wr_fixed(cache->aad, sizeof(cache->aad));
    pl_wr_bytes(&aad, MAGIC);
    pl_wr_be32(&aad, binding->version);
    pl_wr_bytes(&aad, pl_span(binding->key_id, PL_KEY_ID_BYTES));
    *out = (struct pl_gcm_params){
        cache->subkey, pl_span(iv, PL_GCM_IV_BYTES), {pl_wr_span(&aad), binding->context}};
    return pl_wr_end(&aad);
}

static pl_err decrypt(struct pl_open_key *k, uint8_t *out, const struct pl_gcm_params *params,
                      struct pl_span sealed)
{
    pl_err e = pl_gcm_decrypt(k->crypto, out, params, sealed);
    return pl_err_code(e) == PL_E_DECRYPT ? PL_FAIL(BLOB_CONTEXT) : e;
}

static pl_err wrap(struct pl_open_key *k, uint8_t *out, const struct pl_blob_binding *binding,
                   const uint8_t *iv, struct pl_span plain)
{
    struct pl_gcm_params params = {0};
    PL_TRY(blob_params(k, &params, binding, iv));
    memcpy(out, PL_KEY_CACHE(struct cache, k)->aad, HEADER_BYTES);
    memcpy(out + HEADER_BYTES, iv, PL_GCM_IV_BYTES);
    return pl_gcm_encrypt(k->crypto, out + CIPHERTEXT_AT, &params, plain);
}

pl_err pl_blob_version(uint32_t *out, struct pl_span blob)
{
    struct pl_rd r = pl_rd(blob);
    *out = 0;
    PL_REQUIRE(blob.n >= PL_BLOB_OVERHEAD, BLOB_FORMAT);
    PL_REQUIRE(pl_span_eq(pl_rd_bytes(&r, MAGIC.n), MAGIC), BLOB_FORMAT);
    *out = pl_rd_be32(&r);
    return PL_OK;
}

static pl_err unwrap(struct pl_open_key *k, uint8_t *out, const struct pl_blob_binding *binding,
                     struct pl_span blob)
{
    struct pl_gcm_params params = {0};
    uint32_t version;
    PL_TRY(pl_blob_version(&version, blob));
    PL_REQUIRE(version == binding->version, BLOB_CONTEXT);
    PL_TRY(blob_params(k, &params, binding, blob.p + HEADER_BYTES));
    return decrypt(k, out, &params, pl_span_sub(blob, CIPHERTEXT_AT, blob.n - CIPHERTEXT_AT));
}

static pl_err wrap_raw(struct pl_open_key *k, uint8_t *out, struct pl_span iv, struct pl_span aad,
                       struct pl_span plain)
{
    const struct pl_gcm_params params = {.key = k->secret.p, .iv = iv, .aad = {aad}};
    PL_ASSERT(k->secret.n == PL_AES_KEY_BYTES);
    PL_REQUIRE(iv.n >= 1 && iv.n <= PL_RAW_IV_MAX, IV_SIZE);
    return pl_gcm_encrypt(k->crypto, out, &params, plain);
}

static pl_err unwrap_raw(struct pl_open_key *k, uint8_t *out, struct pl_span iv, struct pl_span aad,
                         struct pl_span sealed)
{
    const struct pl_gcm_params params = {.key = k->secret.p, .iv = iv, .aad = {aad}};
    PL_ASSERT(k->secret.n == PL_AES_KEY_BYTES);
    PL_REQUIRE(iv.n >= 1 && iv.n <= PL_RAW_IV_MAX, IV_SIZE);
    PL_REQUIRE(sealed.n >= PL_GCM_TAG_BYTES, BLOB_FORMAT);
    return decrypt(k, out, &params, sealed);
}

static void close_key(struct pl_open_key *k) { pl_gcm_release(k->crypto); }

#define FUNCTIONS                                                                                  \
    {                                                                                              \
        .generate = generate, .import = import, .export = pl_export_secret, .wrap = wrap,          \
        .unwrap = unwrap, .wrap_raw = wrap_raw, .unwrap_raw = unwrap_raw, .close = close_key       \
    }
const struct pl_type_functions pl_functions_AES256_GCM = FUNCTIONS;
const struct pl_type_functions pl_functions_AES256_GCM_CALLER_IV = FUNCTIONS;
