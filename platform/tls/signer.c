/* A client key that is held elsewhere. OpenSSL signs with such a key only through a provider, so
 * this is the smallest one that libssl accepts. It lives in a library context of its own, where no
 * other code can fetch it. Its keys cannot be exported, which makes OpenSSL sign with it. */
#include "platform/tls/internal.h"

#include <openssl/core_dispatch.h>
#include <openssl/core_names.h>
#include <openssl/params.h>
#include <openssl/provider.h>
#include <stdlib.h>
#include <string.h>

#define PROVIDER     "pleiad-signer"
#define SIGNER_PARAM "pleiad-signer"
#define FUNCTION(id, function)                                                                     \
    {                                                                                              \
        OSSL_FUNC_##id, (void (*)(void))(function)                                                 \
    }

enum { KEY_BITS = 256, SECURITY_BITS = 128, SIGNATURE_MAX = 72 };

static OSSL_LIB_CTX *library;
static OSSL_PROVIDER *provider;
static thread_local pl_err failure;

pl_err pl_tls_signer_failure(void)
{
    const pl_err e = failure ?: PL_OK;
    failure = PL_OK;
    return e;
}

/* ---- Keys and signing contexts, both of which are a struct pl_tls_signer ---- */

static void *new_key(void *provider_data)
{
    (void)provider_data;
    return calloc(1, sizeof(struct pl_tls_signer));
}

static int has_parts(const void *key, int selection)
{
    (void)selection;
    return key != NULL;
}

/* OpenSSL also imports a certificate's public key, to compare it with ours. */
static int import(void *key, int selection, const OSSL_PARAM params[])
{
    struct pl_tls_signer *k = key;
    const OSSL_PARAM *signer = OSSL_PARAM_locate_const(params, SIGNER_PARAM),
                     *pub = OSSL_PARAM_locate_const(params, OSSL_PKEY_PARAM_PUB_KEY);
    (void)selection;
    if (signer)
        memcpy(k, signer->data, sizeof(*k));
    else if (pub && pub->data_size == 1 + PL_P256_PUB_BYTES)
        memcpy(k->pub.raw, (const uint8_t *)pub->data + 1, PL_P256_PUB_BYTES);
    else if (pub && pub->data_size == PL_ED25519_PUB_BYTES)
        memcpy(k->pub.raw, pub->data, PL_ED25519_PUB_BYTES);
    else
        return 0;
    return 1;
}

static const OSSL_PARAM *import_types(int selection)
{
    static const OSSL_PARAM types[] = {OSSL_PARAM_octet_string(OSSL_PKEY_PARAM_PUB_KEY, NULL, 0),
                                       OSSL_PARAM_octet_string(SIGNER_PARAM, NULL, 0),
                                       OSSL_PARAM_END};
    (void)selection;
    return types;
}

static int match(const void *first, const void *second, int selection)
{
    const struct pl_tls_signer *a = first, *b = second;
    const bool ed25519 = a->pub.type == PL_PUB_ED25519 || b->pub.type == PL_PUB_ED25519;
    (void)selection;
    return memcmp(a->pub.raw, b->pub.raw, ed25519 ? PL_ED25519_PUB_BYTES : PL_P256_PUB_BYTES) == 0;
}

static bool set_number(OSSL_PARAM params[], const char *name, int value)
{
    OSSL_PARAM *p = OSSL_PARAM_locate(params, name);
    return !p || OSSL_PARAM_set_int(p, value);
}

static bool set_text(OSSL_PARAM params[], const char *name, const char *value)
{
    OSSL_PARAM *p = OSSL_PARAM_locate(params, name);
    return !p || OSSL_PARAM_set_utf8_string(p, value);
}

static int get_params(void *key, OSSL_PARAM params[])
{
    const struct pl_tls_signer *k = key;
    return set_number(params, OSSL_PKEY_PARAM_BITS, KEY_BITS) &&
           set_number(params, OSSL_PKEY_PARAM_SECURITY_BITS, SECURITY_BITS) &&
           set_number(params, OSSL_PKEY_PARAM_MAX_SIZE, SIGNATURE_MAX) &&
           (k->pub.type == PL_PUB_ED25519 ||
            (set_text(params, OSSL_PKEY_PARAM_GROUP_NAME, SN_X9_62_prime256v1) &&
             set_text(params, OSSL_PKEY_PARAM_EC_POINT_CONVERSION_FORMAT, "uncompressed")));
}

static const OSSL_PARAM *gettable_params(void *provider_data)
{
    static const OSSL_PARAM names[] = {
        OSSL_PARAM_int(OSSL_PKEY_PARAM_BITS, NULL),
        OSSL_PARAM_int(OSSL_PKEY_PARAM_SECURITY_BITS, NULL),
        OSSL_PARAM_int(OSSL_PKEY_PARAM_MAX_SIZE, NULL),
        OSSL_PARAM_utf8_string(OSSL_PKEY_PARAM_GROUP_NAME, NULL, 0),
        OSSL_PARAM_utf8_string(OSSL_PKEY_PARAM_EC_POINT_CONVERSION_FORMAT, NULL, 0),
        OSSL_PARAM_END};
    (void)provider_data;
    return names;
}

static const char *operation_name(int operation)
{
    (void)operation;
    return PROVIDER;
}

static void *new_signing(void *provider_data, const char *properties)
{
    (void)properties;
    return new_key(provider_data);
}

/* The signature algorithms of a context allow only SHA-256 with P-256. */
static int begin_signing(void *signing, const char *digest, void *key, const OSSL_PARAM params[])
{
    (void)digest, (void)params;
    if (key)
        memcpy(signing, key, sizeof(struct pl_tls_signer));
    return key != NULL;
}

static int sign(void *signing, unsigned char *out, size_t *out_n, size_t cap,
                const unsigned char *message, size_t n)
{
    const struct pl_tls_signer *signer = signing;
    uint8_t raw[PL_P256_SIG_BYTES];
    *out_n = SIGNATURE_MAX;
    if (!out)
        return 1;
    struct pl_wr w = pl_wr_fixed(out, cap);
    failure = signer->sign(signer->arg, raw, pl_span(message, n));
    if (failure != PL_OK)
        return 0;
    if (signer->pub.type == PL_PUB_P256)
        pl_p256_sig_to_der(&w, raw);
    else
        pl_wr_bytes(&w, PL_ARR(raw));
    *out_n = w.n;
    return !w.bad;
}

/* ---- The provider ---- */

static const OSSL_ALGORITHM *algorithms(void *provider_data, int operation, int *out_no_cache)
{
    static const OSSL_DISPATCH key_functions[] = {
        FUNCTION(KEYMGMT_NEW, new_key),
        FUNCTION(KEYMGMT_FREE, free),
        FUNCTION(KEYMGMT_HAS, has_parts),
        FUNCTION(KEYMGMT_IMPORT, import),
        FUNCTION(KEYMGMT_IMPORT_TYPES, import_types),
        FUNCTION(KEYMGMT_MATCH, match),
        FUNCTION(KEYMGMT_GET_PARAMS, get_params),
        FUNCTION(KEYMGMT_GETTABLE_PARAMS, gettable_params),
        FUNCTION(KEYMGMT_QUERY_OPERATION_NAME, operation_name),
        {0}};
    static const OSSL_DISPATCH signing_functions[] = {
        FUNCTION(SIGNATURE_NEWCTX, new_signing),
        FUNCTION(SIGNATURE_FREECTX, free),
        FUNCTION(SIGNATURE_DIGEST_SIGN_INIT, begin_signing),
        FUNCTION(SIGNATURE_DIGEST_SIGN, sign),
        {0}};
    static const OSSL_ALGORITHM keys[] = {
        {"EC:id-ecPublicKey", "provider=" PROVIDER, key_functions, NULL},
        {"ED25519", "provider=" PROVIDER, key_functions, NULL},
        {0}};
    static const OSSL_ALGORITHM signatures[] = {
        {PROVIDER, "provider=" PROVIDER, signing_functions, NULL}, {0}};
    (void)provider_data;
    *out_no_cache = 0;
    if (operation == OSSL_OP_KEYMGMT)
        return keys;
    return operation == OSSL_OP_SIGNATURE ? signatures : NULL;
}

static int start_provider(const OSSL_CORE_HANDLE *core, const OSSL_DISPATCH *in,
                          const OSSL_DISPATCH **out, void **out_provider_data)
{
    static const OSSL_DISPATCH functions[] = {FUNCTION(PROVIDER_QUERY_OPERATION, algorithms), {0}};
    (void)core, (void)in;
    *out = functions;
    *out_provider_data = NULL;
    return 1;
}

static void load_provider(void)
{
    library = OSSL_LIB_CTX_new();
    if (library && OSSL_PROVIDER_add_builtin(library, PROVIDER, start_provider) == 1)
        provider = OSSL_PROVIDER_load(library, PROVIDER);
}

pl_err pl_tls_signer_key(EVP_PKEY **out, struct pl_tls_signer *signer)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    OSSL_PARAM params[] = {OSSL_PARAM_octet_string(SIGNER_PARAM, signer, sizeof(*signer)),
                           OSSL_PARAM_END};
    pthread_once(&once, load_provider);
    PL_REQUIRE(provider, TLS_INIT);
    EVP_PKEY_CTX *maker = EVP_PKEY_CTX_new_from_name(
        library, signer->pub.type == PL_PUB_P256 ? "EC" : "ED25519", NULL);
    const bool made = maker && EVP_PKEY_fromdata_init(maker) == 1 &&
                      EVP_PKEY_fromdata(maker, out, EVP_PKEY_KEYPAIR, params) == 1;
    EVP_PKEY_CTX_free(maker);
    PL_REQUIRE(made, TLS_INIT);
    return PL_OK;
}
