/* The proof that an attestation key is in a certified TPM (TPM 2.0 Library, part 1, "Credential
 * Protection"), for the default RSA 2048 endorsement key. */
#include "attest/tpm/provider.h"
#include "attest/tpm/tpm.h"
#include "platform/platform.h"
#include "tools/image/image.h"

#include <openssl/evp.h>
#include <openssl/x509v3.h>

enum { RSA_BYTES = 256, AES_BYTES = 16, SIZE_BYTES = 2, NAME_BYTES = 2 + PL_SHA256_BYTES };

static X509 *parse(struct pl_span der) { return d2i_X509(NULL, &der.p, (long)der.n); }

static bool add_issuers(X509_STORE *store, struct pl_span issuers)
{
    bool ok = true;
    for (struct pl_rd r = pl_rd(issuers); ok && pl_rd_left(&r) > 0;) {
        X509 *issuer = parse(pl_certs_next(&r));
        ok = issuer && X509_STORE_add_cert(store, issuer);
        X509_free(issuer);
    }
    return ok;
}

/* An issuer may certify other keys too, whose holders could answer a challenge in software. */
static bool is_for_endorsement(const X509 *certificate)
{
    static const uint8_t purpose[] = {0x67, 0x81, 0x05, 0x08, 0x01}; /* tcg-kp-EKCertificate */
    EXTENDED_KEY_USAGE *all = X509_get_ext_d2i(certificate, NID_ext_key_usage, NULL, NULL);
    bool found = false;
    for (int i = 0; i < sk_ASN1_OBJECT_num(all); i++) {
        const ASN1_OBJECT *one = sk_ASN1_OBJECT_value(all, i);
        found |= pl_span_eq(pl_span(OBJ_get0_data(one), OBJ_length(one)), PL_ARR(purpose));
    }
    EXTENDED_KEY_USAGE_free(all);
    return found;
}

/* Google's present certificates have no extKeyUsage. They name an instance, and only the keyUsage
 * tells its endorsement key from its attestation key. */
bool endorsement_is_googles(struct pl_span certificate)
{
    struct pl_rd r = pl_rd(certificate);
    struct pl_path path = {0};
    char machine[PL_MACHINE_SIZE];
    return pl_path_add(&path, pl_certs_next(&r)) == PL_OK && !path.cert[0].ca &&
           path.cert[0].usage == PL_KU_KEY_ENCIPHERMENT &&
           pl_google_machine(machine, &path.cert[0]) == PL_OK;
}

const char *endorsement_check(struct pl_span certificate, struct pl_span issuers)
{
    X509 *leaf = parse(certificate);
    X509_STORE *store = X509_STORE_new();
    X509_STORE_CTX *context = X509_STORE_CTX_new();
    const char *problem = NULL;
    if (!leaf || !store || !context || !add_issuers(store, issuers) ||
        !X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN) ||
        !X509_STORE_CTX_init(context, store, leaf, NULL))
        problem = "a certificate is malformed";
    else if (X509_verify_cert(context) != 1)
        problem = X509_verify_cert_error_string(X509_STORE_CTX_get_error(context));
    else if (!is_for_endorsement(leaf) && !endorsement_is_googles(certificate))
        problem = "it is not marked as an endorsement certificate";
    X509_STORE_CTX_free(context);
    X509_STORE_free(store);
    X509_free(leaf);
    return problem;
}

static pl_err encrypt_seed(uint8_t out[static RSA_BYTES], struct pl_span certificate,
                           struct pl_span seed)
{
    char label[] = "IDENTITY";
    const OSSL_PARAM oaep[] = {OSSL_PARAM_utf8_string("pad-mode", "oaep", 4),
                               OSSL_PARAM_utf8_string("digest", "SHA256", 6),
                               OSSL_PARAM_octet_string("oaep-label", label, sizeof(label)),
                               OSSL_PARAM_END};
    X509 *leaf = parse(certificate);
    EVP_PKEY *key = leaf ? X509_get0_pubkey(leaf) : NULL;
    const bool fits = key && EVP_PKEY_is_a(key, "RSA") && EVP_PKEY_get_size(key) == RSA_BYTES;
    EVP_PKEY_CTX *context = fits ? EVP_PKEY_CTX_new(key, NULL) : NULL;
    size_t n = RSA_BYTES;
    const bool ok = context && EVP_PKEY_encrypt_init_ex(context, oaep) == 1 &&
                    EVP_PKEY_encrypt(context, out, &n, seed.p, seed.n) == 1;
    EVP_PKEY_CTX_free(context);
    X509_free(leaf);
    PL_REQUIRE(ok, KEY_FORMAT);
    return PL_OK;
}

/* KDFa with SHA-256, for a key of at most one block. `label` includes its NUL. */
static pl_err derive(struct pl_crypto *c, uint8_t out[static PL_SHA256_BYTES], struct pl_span seed,
                     struct pl_span label, struct pl_span context, size_t bytes)
{
    const uint8_t counter[] = {0, 0, 0, 1};
    const uint8_t bits[] = {0, 0, (uint8_t)(bytes >> 5), (uint8_t)(bytes << 3)};
    const struct pl_span parts[] = {PL_ARR(counter), label, context, PL_ARR(bits)};
    return pl_hmac(c, out, seed, parts, sizeof(parts) / sizeof(*parts));
}

/* Encrypts the secret, as a TPM2B, with AES-128-CFB. */
static pl_err encrypt_secret(uint8_t out[static SIZE_BYTES + IMAGE_SECRET_BYTES],
                             const uint8_t *key, const uint8_t *secret)
{
    static const uint8_t iv[AES_BYTES];
    static const uint8_t size[SIZE_BYTES] = {0, IMAGE_SECRET_BYTES};
    EVP_CIPHER_CTX *context = EVP_CIPHER_CTX_new();
    int n = 0;
    const bool ok = context && EVP_EncryptInit_ex2(context, EVP_aes_128_cfb128(), key, iv, NULL) &&
                    EVP_EncryptUpdate(context, out, &n, size, SIZE_BYTES) &&
                    EVP_EncryptUpdate(context, out + SIZE_BYTES, &n, secret, IMAGE_SECRET_BYTES);
    EVP_CIPHER_CTX_free(context);
    PL_REQUIRE(ok, NO_MEMORY);
    return PL_OK;
}

pl_err endorsement_challenge(struct pl_crypto *c, struct pl_wr *out, struct pl_span certificate,
                             struct pl_span key, const uint8_t secret[static IMAGE_SECRET_BYTES])
{
    uint8_t name[NAME_BYTES] = {0, PL_TPM_SHA256};
    uint8_t seed[PL_SHA256_BYTES];
    uint8_t derived[PL_SHA256_BYTES];
    uint8_t identity[SIZE_BYTES + IMAGE_SECRET_BYTES] = {0};
    uint8_t mac[PL_SHA256_BYTES];
    uint8_t encrypted_seed[RSA_BYTES];
    const struct pl_span covered[] = {PL_ARR(identity), PL_ARR(name)};
    PL_TRY(pl_sha256_one(c, name + 2, key));
    PL_TRY(pl_entropy(seed, sizeof(seed)));
    PL_TRY(encrypt_seed(encrypted_seed, certificate, PL_ARR(seed)));
    PL_TRY(derive(c, derived, PL_ARR(seed), PL_LIT("STORAGE\0"), PL_ARR(name), AES_BYTES));
    PL_TRY(encrypt_secret(identity, derived, secret));
    PL_TRY(derive(c, derived, PL_ARR(seed), PL_LIT("INTEGRITY\0"), PL_LIT(""), sizeof(derived)));
    PL_TRY(pl_hmac(c, mac, PL_ARR(derived), covered, 2));
    pl_wr_be16(out, SIZE_BYTES + sizeof(mac) + sizeof(identity));
    pl_wr_be16(out, sizeof(mac));
    pl_wr_bytes(out, PL_ARR(mac));
    pl_wr_bytes(out, PL_ARR(identity));
    pl_wr_be16(out, sizeof(encrypted_seed));
    pl_wr_bytes(out, PL_ARR(encrypted_seed));
    return pl_wr_end(out);
}
