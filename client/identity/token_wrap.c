/* Wrapping a key out of a token, so that it crosses the module and the token's link encrypted. All
 * objects made here are session objects, which end with the session. */
#include "client/identity/token.h"

#include <openssl/core_names.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/rsa.h>

enum { RSA_BITS = 3072, RSA_BYTES = RSA_BITS / 8, AES_BYTES = 32, WRAPPED_MAX = 4096 };
enum { MECHANISM_AES_KEY_WRAP_KWP = 0x210b }; /* PKCS#11 3.0, which older headers lack */

struct transport {
    const struct pl_token *token;
    EVP_PKEY *rsa;
    CK_OBJECT_HANDLE rsa_handle, aes_handle;
    uint8_t aes[RSA_BYTES]; /* the first AES_BYTES; RSA decryption needs the room */
};

static void free_transport(struct transport *x)
{
    EVP_PKEY_free(x->rsa);
    pl_wipe(x->aes, sizeof(x->aes));
}

static pl_err require_ok(const char *step, CK_RV rv)
{
    return rv == CKR_OK
               ? PL_OK
               : pl_hsm_explain(PL_FAIL(IMPORT_UNEXTRACTABLE), "%s returned 0x%lx", step, rv);
}

static pl_err generate_aes_key(struct transport *x)
{
    CK_MECHANISM mechanism = {CKM_AES_KEY_GEN, NULL, 0};
    CK_BBOOL yes = CK_TRUE, no = CK_FALSE;
    CK_ULONG bytes = AES_BYTES;
    CK_ATTRIBUTE template[] = {
        {CKA_TOKEN, &no, sizeof(no)},           {CKA_SENSITIVE, &yes, sizeof(yes)},
        {CKA_EXTRACTABLE, &yes, sizeof(yes)},   {CKA_WRAP, &yes, sizeof(yes)},
        {CKA_ENCRYPT, &no, sizeof(no)},         {CKA_DECRYPT, &no, sizeof(no)},
        {CKA_VALUE_LEN, &bytes, sizeof(bytes)},
    };
    return require_ok("C_GenerateKey", x->token->f->C_GenerateKey(
                                           x->token->session, &mechanism, template,
                                           sizeof(template) / sizeof(*template), &x->aes_handle));
}

static pl_err create_rsa_key(struct transport *x)
{
    CK_OBJECT_CLASS class = CKO_PUBLIC_KEY;
    CK_KEY_TYPE type = CKK_RSA;
    CK_BBOOL yes = CK_TRUE, no = CK_FALSE;
    uint8_t modulus[RSA_BYTES], exponent[] = {1, 0, 1};
    BIGNUM *n = NULL;
    x->rsa = EVP_RSA_gen(RSA_BITS);
    const bool ok = x->rsa && EVP_PKEY_get_bn_param(x->rsa, OSSL_PKEY_PARAM_RSA_N, &n) == 1 &&
                    BN_bn2binpad(n, modulus, RSA_BYTES) == RSA_BYTES;
    BN_free(n);
    PL_REQUIRE(ok, NO_MEMORY);
    CK_ATTRIBUTE template[] = {
        {CKA_CLASS, &class, sizeof(class)},
        {CKA_KEY_TYPE, &type, sizeof(type)},
        {CKA_TOKEN, &no, sizeof(no)},
        {CKA_WRAP, &yes, sizeof(yes)},
        {CKA_MODULUS, modulus, sizeof(modulus)},
        {CKA_PUBLIC_EXPONENT, exponent, sizeof(exponent)},
    };
    return require_ok("C_CreateObject", x->token->f->C_CreateObject(
                                            x->token->session, template,
                                            sizeof(template) / sizeof(*template), &x->rsa_handle));
}

static bool rsa_decrypt(struct transport *x, const char *digest, struct pl_span wrapped)
{
    EVP_PKEY_CTX *ctx = EVP_PKEY_CTX_new(x->rsa, NULL);
    size_t n = sizeof(x->aes);
    const bool ok = ctx && EVP_PKEY_decrypt_init(ctx) == 1 &&
                    EVP_PKEY_CTX_set_rsa_padding(ctx, RSA_PKCS1_OAEP_PADDING) == 1 &&
                    EVP_PKEY_CTX_set_rsa_oaep_md_name(ctx, digest, NULL) == 1 &&
                    EVP_PKEY_decrypt(ctx, x->aes, &n, wrapped.p, wrapped.n) == 1;
    EVP_PKEY_CTX_free(ctx);
    return ok && n == AES_BYTES;
}

/* Some tokens, SoftHSM2 among them, have OAEP with SHA-1 only. */
static pl_err fetch_aes_key(struct transport *x)
{
    static const struct {
        const char *name;
        CK_MECHANISM_TYPE hash;
        CK_RSA_PKCS_MGF_TYPE mgf;
    } digests[] = {{"SHA256", CKM_SHA256, CKG_MGF1_SHA256}, {"SHA1", CKM_SHA_1, CKG_MGF1_SHA1}};
    CK_RV rv = CKR_OK;
    for (size_t i = 0; i < sizeof(digests) / sizeof(*digests); i++) {
        CK_RSA_PKCS_OAEP_PARAMS oaep = {digests[i].hash, digests[i].mgf, CKZ_DATA_SPECIFIED, NULL,
                                        0};
        CK_MECHANISM mechanism = {CKM_RSA_PKCS_OAEP, &oaep, sizeof(oaep)};
        uint8_t wrapped[RSA_BYTES];
        CK_ULONG n = sizeof(wrapped);
        rv = x->token->f->C_WrapKey(x->token->session, &mechanism, x->rsa_handle, x->aes_handle,
                                    wrapped, &n);
        if (rv == CKR_OK && n <= sizeof(wrapped) &&
            rsa_decrypt(x, digests[i].name, pl_span(wrapped, n)))
            return PL_OK;
    }
    return require_ok("C_WrapKey with RSA-OAEP", rv == CKR_OK ? CKR_WRAPPED_KEY_INVALID : rv);
}

static pl_err aes_unwrap(struct pl_wr *out, const struct transport *x, struct pl_span wrapped)
{
    EVP_CIPHER_CTX *ctx = EVP_CIPHER_CTX_new();
    uint8_t plain[WRAPPED_MAX + EVP_MAX_BLOCK_LENGTH];
    int n = 0;
    const bool ok = ctx && EVP_DecryptInit_ex2(ctx, EVP_aes_256_wrap_pad(), x->aes, NULL, NULL) &&
                    EVP_DecryptUpdate(ctx, plain, &n, wrapped.p, (int)wrapped.n) == 1 && n > 0;
    EVP_CIPHER_CTX_free(ctx);
    if (ok)
        pl_wr_bytes(out, pl_span(plain, (size_t)n));
    pl_wipe(plain, sizeof(plain));
    if (!ok)
        return pl_hsm_explain(PL_FAIL(IMPORT_UNEXTRACTABLE), "its wrapping is not RFC 5649");
    return pl_wr_end(out);
}

static pl_err wrap_out(struct pl_wr *out, struct transport *x, CK_OBJECT_HANDLE key)
{
    static const CK_MECHANISM_TYPE mechanisms[] = {MECHANISM_AES_KEY_WRAP_KWP,
                                                   CKM_AES_KEY_WRAP_PAD};
    uint8_t wrapped[WRAPPED_MAX];
    CK_ULONG n = 0;
    CK_RV rv = CKR_MECHANISM_INVALID;
    PL_TRY(generate_aes_key(x));
    for (size_t i = 0; rv != CKR_OK && i < sizeof(mechanisms) / sizeof(*mechanisms); i++) {
        CK_MECHANISM mechanism = {mechanisms[i], NULL, 0};
        n = sizeof(wrapped);
        rv = x->token->f->C_WrapKey(x->token->session, &mechanism, x->aes_handle, key, wrapped, &n);
    }
    PL_TRY(require_ok("C_WrapKey with AES key wrap", rv));
    PL_REQUIRE(n <= sizeof(wrapped), IMPORT_MODULE);
    PL_TRY(create_rsa_key(x));
    PL_TRY(fetch_aes_key(x));
    return aes_unwrap(out, x, pl_span(wrapped, n));
}

pl_err pl_token_wrap_out(struct pl_wr *out, const struct pl_token *t, CK_OBJECT_HANDLE key)
{
    struct transport x PL_CLEANUP(free_transport) = {.token = t};
    const pl_err e = wrap_out(out, &x, key);
    ERR_clear_error();
    return e;
}
