/* RSA operations. A struct pl_rsa is OpenSSL's RSA, which checks each private result against the
 * public key. */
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

/* NULL without memory. OpenSSL changes the factor after each use, and replaces it after 32. */
static BN_BLINDING *blinding_for(struct pl_crypto *c, const RSA *rsa)
{
    const BIGNUM *n = RSA_get0_n(rsa), *e = RSA_get0_e(rsa);
    for (struct pl_kept_blinding *k = c->blindings; k < c->blindings + PL_KEPT_BLINDINGS; k++)
        if (k->factor && BN_cmp(k->n, n) == 0 && BN_cmp(k->e, e) == 0)
            return k->factor;
    struct pl_kept_blinding *kept = &c->blindings[c->next_blinding++ % PL_KEPT_BLINDINGS];
    pl_kept_blinding_free(kept);
    kept->n = BN_dup(n);
    kept->e = BN_dup(e);
    if (!kept->n || !kept->e)
        return NULL;
    BN_set_flags(kept->n, BN_FLG_CONSTTIME);
    kept->factor = BN_BLINDING_create_param(NULL, e, kept->n, c->bn, NULL, NULL);
    return kept->factor;
}

/* RSASP1 with the kept blinding in place of the key's own, which decryption goes on using. */
static bool sign_block(struct pl_crypto *c, RSA *rsa, uint8_t *out, uint8_t *block)
{
    const int size = RSA_size(rsa);
    BN_BLINDING *factor = blinding_for(c, rsa);
    BIGNUM *value = BN_bin2bn(block, size, NULL);
    RSA_set_flags(rsa, RSA_FLAG_NO_BLINDING);
    const bool ok = factor && value && BN_BLINDING_convert(value, factor, c->bn) == 1 &&
                    BN_bn2binpad(value, block, size) == size &&
                    RSA_private_encrypt(size, block, out, rsa, RSA_NO_PADDING) == size &&
                    BN_bin2bn(out, size, value) && BN_BLINDING_invert(value, factor, c->bn) == 1 &&
                    BN_bn2binpad(value, out, size) == size;
    RSA_clear_flags(rsa, RSA_FLAG_NO_BLINDING);
    BN_clear_free(value);
    return ok;
}

/* RFC 8017 section 9.2. The identifiers of SHA-256, SHA-384 and SHA-512 end in 1, 2 and 3. */
pl_err pl_rsa_encode_pkcs1(uint8_t *out, size_t size, struct pl_span digest)
{
    uint8_t mem[PL_SHA512_BYTES + 32];
    struct pl_wr info = pl_wr_fixed(mem, sizeof(mem));
    const size_t sequence = pl_der_open(&info, PL_DER_SEQ);
    pl_wr_bytes(&info, PL_LIT("\x30\x0d\x06\x09\x60\x86\x48\x01\x65\x03\x04\x02"));
    pl_wr_u8(&info, (uint8_t)(digest.n / 16 - 1));
    pl_der_put(&info, PL_DER_NULL, PL_LIT(""));
    pl_der_put(&info, PL_DER_OCTETS, digest);
    pl_der_close(&info, sequence);
    PL_REQUIRE(!info.bad && RSA_padding_add_PKCS1_type_1(out, (int)size, info.p, (int)info.n) == 1,
               CRYPTO_FAILED);
    return PL_OK;
}

/* OpenSSL's own encoder takes no salt from its caller. */
pl_err pl_rsa_encode_pss(struct pl_crypto *c, uint8_t *out, size_t size, struct pl_span digest,
                         struct pl_span salt)
{
    uint8_t mem[8 + PL_RSA_BYTES_MAX];
    struct pl_wr salted = pl_wr_fixed(mem, sizeof(mem));
    PL_ASSERT(digest.n <= PL_SHA512_BYTES && size <= PL_RSA_BYTES_MAX &&
              size >= digest.n + salt.n + 2);
    const size_t hash_at = size - 1 - digest.n, salt_at = hash_at - salt.n;
    pl_wr_zeros(&salted, 8);
    pl_wr_bytes(&salted, digest);
    pl_wr_bytes(&salted, salt);
    PL_TRY(pl_sha2(c, out + hash_at, digest.n, pl_wr_span(&salted)));
    PL_REQUIRE(
        PKCS1_MGF1(out, (long)hash_at, out + hash_at, (long)digest.n, hash_of(c, digest.n)) == 0,
        CRYPTO_FAILED);
    out[salt_at - 1] ^= 1;
    for (size_t i = 0; i < salt.n; i++)
        out[salt_at + i] ^= salt.p[i];
    out[0] &= 0x7f;
    out[size - 1] = 0xbc;
    return PL_OK;
}

pl_err pl_rsa_sign(struct pl_crypto *c, struct pl_rsa *key, uint8_t *out, struct pl_span digest,
                   bool pss, size_t salt_n)
{
    RSA *rsa = (RSA *)key;
    const EVP_MD *hash = hash_of(c, digest.n);
    uint8_t block[PL_RSA_BYTES_MAX] PL_CLEANUP(wipe_block) = {0};
    const bool padded =
        pss ? RSA_padding_add_PKCS1_PSS_mgf1(rsa, block, digest.p, hash, hash, (int)salt_n) == 1
            : pl_rsa_encode_pkcs1(block, (size_t)RSA_size(rsa), digest) == PL_OK;
    PL_REQUIRE(padded && sign_block(c, rsa, out, block), CRYPTO_FAILED);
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
