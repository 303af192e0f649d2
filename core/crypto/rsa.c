/* RSA operations. A struct pl_rsa is OpenSSL's RSA, which blinds and checks each private one. */
#include "crypto/rsa.h"
#include "crypto/internal.h"

#include <openssl/rsa.h>

static void wipe_block(uint8_t (*block)[PL_RSA_BYTES_MAX]) { pl_wipe(*block, sizeof(*block)); }

static const EVP_MD *hash_of(const struct pl_crypto *c, size_t digest_n)
{
    if (digest_n == PL_SHA1_BYTES)
        return EVP_sha1();
    return digest_n == PL_SHA256_BYTES   ? c->sha256
           : digest_n == PL_SHA384_BYTES ? c->sha384
                                         : c->sha512;
}

static RSA *public_key(struct pl_span n, struct pl_span e)
{
    RSA *rsa = RSA_new();
    BIGNUM *modulus = BN_bin2bn(n.p, (int)n.n, NULL), *exponent = BN_bin2bn(e.p, (int)e.n, NULL);
    if (rsa && RSA_set0_key(rsa, modulus, exponent, NULL) == 1)
        return rsa;
    BN_free(modulus);
    BN_free(exponent);
    RSA_free(rsa);
    return NULL;
}

pl_err pl_rsa_new(struct pl_rsa **out, struct pl_span n, struct pl_span e, struct pl_span der)
{
    PL_ASSERT(n.n <= PL_RSA_BYTES_MAX);
    *out =
        (struct pl_rsa *)(der.n ? d2i_RSAPrivateKey(NULL, &der.p, (long)der.n) : public_key(n, e));
    PL_REQUIRE(*out, CRYPTO_FAILED);
    return PL_OK;
}

void pl_rsa_free(struct pl_rsa *key) { RSA_free((RSA *)key); }

pl_err pl_rsa_sign(struct pl_crypto *c, struct pl_rsa *key, uint8_t *out, struct pl_span digest,
                   bool pss)
{
    RSA *rsa = (RSA *)key;
    const EVP_MD *hash = hash_of(c, digest.n);
    const int size = RSA_size(rsa);
    uint8_t block[PL_RSA_BYTES_MAX];
    unsigned n = 0;
    const bool ok =
        pss ? RSA_padding_add_PKCS1_PSS_mgf1(rsa, block, digest.p, hash, hash,
                                             RSA_PSS_SALTLEN_DIGEST) == 1 &&
                  RSA_private_encrypt(size, block, out, rsa, RSA_NO_PADDING) == size
            : RSA_sign(EVP_MD_get_type(hash), digest.p, (unsigned)digest.n, out, &n, rsa) == 1;
    PL_REQUIRE(ok, CRYPTO_FAILED);
    return PL_OK;
}

pl_err pl_rsa_verify(struct pl_crypto *c, struct pl_rsa *key, const uint8_t *sig,
                     struct pl_span digest, bool pss)
{
    RSA *rsa = (RSA *)key;
    const EVP_MD *hash = hash_of(c, digest.n);
    const int size = RSA_size(rsa);
    uint8_t block[PL_RSA_BYTES_MAX];
    const bool ok = pss ? RSA_public_decrypt(size, sig, block, rsa, RSA_NO_PADDING) == size &&
                              RSA_verify_PKCS1_PSS_mgf1(rsa, digest.p, hash, hash, block,
                                                        RSA_PSS_SALTLEN_AUTO) == 1
                        : RSA_verify(EVP_MD_get_type(hash), digest.p, (unsigned)digest.n, sig,
                                     (unsigned)size, rsa) == 1;
    ERR_clear_error();
    PL_REQUIRE(ok, SIGNATURE);
    return PL_OK;
}

pl_err pl_rsa_encrypt(struct pl_crypto *c, struct pl_rsa *key, struct pl_wr *out,
                      struct pl_oaep oaep, struct pl_span in)
{
    RSA *rsa = (RSA *)key;
    const EVP_MD *hash = hash_of(c, oaep.digest_n);
    const int size = RSA_size(rsa);
    uint8_t block[PL_RSA_BYTES_MAX] PL_CLEANUP(wipe_block) = {0};
    PL_REQUIRE(in.n + 2 * oaep.digest_n + 2 <= (size_t)size, USE_TOO_LONG);
    uint8_t *sealed = pl_wr_take(out, (size_t)size);
    PL_REQUIRE(sealed, NO_SPACE);
    PL_REQUIRE(RSA_padding_add_PKCS1_OAEP_mgf1(block, size, in.n ? in.p : block, (int)in.n,
                                               oaep.label.p, (int)oaep.label.n, hash, hash) == 1 &&
                   RSA_public_encrypt(size, block, sealed, rsa, RSA_NO_PADDING) == size,
               CRYPTO_FAILED);
    return PL_OK;
}

pl_err pl_rsa_decrypt(struct pl_crypto *c, struct pl_rsa *key, struct pl_wr *out,
                      struct pl_oaep oaep, struct pl_span in)
{
    RSA *rsa = (RSA *)key;
    const EVP_MD *hash = hash_of(c, oaep.digest_n);
    const int size = RSA_size(rsa);
    uint8_t block[PL_RSA_BYTES_MAX] PL_CLEANUP(wipe_block) = {0};
    uint8_t plain[PL_RSA_BYTES_MAX] PL_CLEANUP(wipe_block) = {0};
    int n = -1;
    /* The first step fails only on public facts, and the second runs in constant time. */
    if (in.n == (size_t)size && RSA_private_decrypt(size, in.p, block, rsa, RSA_NO_PADDING) == size)
        n = RSA_padding_check_PKCS1_OAEP_mgf1(plain, size, block, size, size, oaep.label.p,
                                              (int)oaep.label.n, hash, hash);
    ERR_clear_error();
    PL_REQUIRE(n >= 0, DECRYPT);
    pl_wr_bytes(out, pl_span(plain, (size_t)n));
    return pl_wr_end(out);
}
