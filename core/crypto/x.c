/* Verification only, for keys in other people's certificates. */
#include "crypto/internal.h"

#include <openssl/core_names.h>
#include <openssl/rsa.h>
#include <openssl/x509.h>

static const struct {
    int key; /* EVP_PKEY_* */
    const EVP_MD *(*md)(void);
    bool pss;
    pl_err (*hash)(struct pl_crypto *c, uint8_t *out, const struct pl_span *parts, size_t n);
} algs[] = {
    [PL_SIG_ECDSA_SHA256] = {EVP_PKEY_EC, EVP_sha256, false, pl_sha256},
    [PL_SIG_ECDSA_SHA384] = {EVP_PKEY_EC, EVP_sha384, false, pl_sha384},
    [PL_SIG_ECDSA_SHA512] = {EVP_PKEY_EC, EVP_sha512, false, pl_sha512},
    [PL_SIG_RSA_SHA256] = {EVP_PKEY_RSA, EVP_sha256, false, pl_sha256},
    [PL_SIG_RSA_SHA384] = {EVP_PKEY_RSA, EVP_sha384, false, pl_sha384},
    [PL_SIG_RSA_SHA512] = {EVP_PKEY_RSA, EVP_sha512, false, pl_sha512},
    [PL_SIG_PSS_SHA256] = {EVP_PKEY_RSA, EVP_sha256, true, pl_sha256},
    [PL_SIG_PSS_SHA384] = {EVP_PKEY_RSA, EVP_sha384, true, pl_sha384},
    [PL_SIG_PSS_SHA512] = {EVP_PKEY_RSA, EVP_sha512, true, pl_sha512},
    [PL_SIG_RSA_SHA1] = {EVP_PKEY_RSA, EVP_sha1, false, pl_insecure_sha1},
};

static void free_pkey(EVP_PKEY **k) { EVP_PKEY_free(*k); }
static void free_ctx(EVP_PKEY_CTX **ctx) { EVP_PKEY_CTX_free(*ctx); }

/* To verify costs what the exponent is long, and its owner chose it. */
static bool short_exponent(const EVP_PKEY *k)
{
    BIGNUM *e = NULL;
    bool ok = EVP_PKEY_get_bn_param(k, OSSL_PKEY_PARAM_RSA_E, &e) == 1 && BN_num_bits(e) <= 32;
    BN_free(e);
    return ok;
}

static bool size_fits(const EVP_PKEY *k)
{
    const int bits = EVP_PKEY_get_bits(k);
    return EVP_PKEY_get_base_id(k) != EVP_PKEY_RSA ||
           (bits >= 2048 && bits <= 8192 && short_exponent(k));
}

/* Contents of an AlgorithmIdentifier: RFC 3279 2.3.1, RFC 5480 2.1.1, RFC 8410 3. */
#define RSA_ENCRYPTION "\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x01\x01\x05\x00"
#define EC_PUBLIC_KEY  "\x06\x07\x2a\x86\x48\xce\x3d\x02\x01"

bool pl_spki_known(struct pl_span spki)
{
    const struct pl_span known[] = {
        PL_LIT(EC_PUBLIC_KEY "\x06\x08\x2a\x86\x48\xce\x3d\x03\x01\x07"), /* P-256 */
        PL_LIT(EC_PUBLIC_KEY "\x06\x05\x2b\x81\x04\x00\x22"),             /* P-384 */
        PL_LIT(EC_PUBLIC_KEY "\x06\x05\x2b\x81\x04\x00\x23"),             /* P-521 */
        PL_LIT("\x06\x03\x2b\x65\x70"),                                   /* Ed25519 */
        PL_LIT(RSA_ENCRYPTION),
    };
    struct pl_rd all = pl_rd(spki), info = pl_rd(pl_der(&all, PL_DER_SEQ));
    const struct pl_span algorithm = pl_der(&info, PL_DER_SEQ);
    for (size_t i = 0; i < sizeof(known) / sizeof(*known); i++)
        if (pl_span_eq(algorithm, known[i]))
            return true;
    return false;
}

static pl_err new_verifier(EVP_PKEY_CTX **out, struct pl_span spki, enum pl_sig_alg alg)
{
    const uint8_t *p = spki.p;
    EVP_PKEY *k PL_CLEANUP(free_pkey) = d2i_PUBKEY(NULL, &p, (long)spki.n);
    PL_REQUIRE(k && p == spki.p + spki.n, KEY_FORMAT);
    PL_REQUIRE(EVP_PKEY_get_base_id(k) == algs[alg].key && size_fits(k), KEY_FORMAT);
    EVP_PKEY_CTX *ctx PL_CLEANUP(free_ctx) = EVP_PKEY_CTX_new_from_pkey(NULL, k, NULL);
    const EVP_MD *hash = algs[alg].md();
    PL_REQUIRE(ctx && EVP_PKEY_verify_init(ctx) == 1 &&
                   EVP_PKEY_CTX_set_signature_md(ctx, hash) == 1,
               CRYPTO_FAILED);
    if (algs[alg].pss)
        PL_REQUIRE(EVP_PKEY_CTX_set_rsa_padding(ctx, RSA_PKCS1_PSS_PADDING) == 1 &&
                       EVP_PKEY_CTX_set_rsa_mgf1_md(ctx, hash) == 1 &&
                       EVP_PKEY_CTX_set_rsa_pss_saltlen(ctx, RSA_PSS_SALTLEN_DIGEST) == 1,
                   CRYPTO_FAILED);
    *out = ctx;
    ctx = NULL;
    return PL_OK;
}

/* *out belongs to the context and is valid until the next call. */
static pl_err kept_verifier(struct pl_crypto *c, EVP_PKEY_CTX **out, struct pl_span spki,
                            enum pl_sig_alg alg)
{
    struct pl_kept_key key = {.alg = alg};
    PL_TRY(pl_sha256_one(c, key.spki_sha256, spki));
    for (size_t i = 0; i < PL_KEPT_KEYS; i++) {
        const struct pl_kept_key *kept = &c->kept[i];
        if (kept->alg == alg && pl_span_eq(PL_ARR(kept->spki_sha256), PL_ARR(key.spki_sha256))) {
            *out = kept->verify;
            return PL_OK;
        }
    }
    PL_TRY(new_verifier(&key.verify, spki, alg));
    EVP_PKEY_CTX_free(c->kept[c->next_kept].verify);
    c->kept[c->next_kept] = key;
    c->next_kept = (c->next_kept + 1) % PL_KEPT_KEYS;
    *out = key.verify;
    return PL_OK;
}

static pl_err verify_with_evp(struct pl_crypto *c, const struct pl_signed *s)
{
    EVP_PKEY_CTX *verify = NULL;
    uint8_t digest[PL_SHA512_BYTES];
    const size_t digest_n = (size_t)EVP_MD_get_size(algs[s->alg].md());
    PL_TRY(kept_verifier(c, &verify, s->key, s->alg));
    PL_TRY(algs[s->alg].hash(c, digest, &s->message, 1));
    PL_REQUIRE(EVP_PKEY_verify(verify, s->sig.p, s->sig.n, digest, digest_n) == 1, SIGNATURE);
    return PL_OK;
}

pl_err pl_spki_verify(struct pl_crypto *c, struct pl_span spki, enum pl_sig_alg alg,
                      struct pl_span message, struct pl_span sig)
{
    struct pl_pub pub;
    uint8_t raw[PL_P256_SIG_BYTES];
    /* The commonest takes the short way: without OpenSSL's decoders and implicit fetches. */
    if (alg == PL_SIG_ECDSA_SHA256 && pl_pub_from_spki(&pub, spki) == PL_OK &&
        pub.type == PL_PUB_P256) {
        PL_REQUIRE(pl_p256_sig_from_der(raw, sig) == PL_OK, SIGNATURE);
        return pl_pub_verify(c, &pub, message, raw);
    }
    PL_REQUIRE(alg > PL_SIG_NONE && alg <= PL_SIG_RSA_SHA1, KEY_FORMAT);
    PL_REQUIRE(pl_spki_known(spki) && spki.n <= 8192, KEY_FORMAT);
    if (alg == PL_SIG_ED25519) {
        PL_REQUIRE(pl_pub_from_spki(&pub, spki) == PL_OK && pub.type == PL_PUB_ED25519, KEY_FORMAT);
        PL_REQUIRE(sig.n == PL_ED25519_SIG_BYTES, SIGNATURE);
        return pl_pub_verify(c, &pub, message, sig.p);
    }
    return pl_verify_once(c, &(struct pl_signed){alg, spki, message, sig}, verify_with_evp);
}

static bool rsa_fits(struct pl_span n, struct pl_span e)
{
    bool wide = n.n > 256 || (n.n == 256 && n.p[0] >= 0x80);
    bool odd = n.n > 0 && n.n <= PL_RSA_BYTES_MAX && n.p[0] && n.p[n.n - 1] & 1;
    return wide && odd && (e.n == 3 || e.n == 4) && e.p[0] && e.p[e.n - 1] & 1;
}

pl_err pl_rsa_spki(struct pl_wr *out, struct pl_span n, struct pl_span e)
{
    PL_REQUIRE(rsa_fits(n, e), KEY_FORMAT);
    size_t info = pl_der_open(out, PL_DER_SEQ);
    pl_der_put(out, PL_DER_SEQ, PL_LIT(RSA_ENCRYPTION));
    size_t bits = pl_der_open(out, PL_DER_BITS);
    pl_wr_u8(out, 0);
    size_t key = pl_der_open(out, PL_DER_SEQ);
    pl_der_put_uint(out, n);
    pl_der_put_uint(out, e);
    pl_der_close(out, key);
    pl_der_close(out, bits);
    pl_der_close(out, info);
    return pl_wr_end(out);
}
