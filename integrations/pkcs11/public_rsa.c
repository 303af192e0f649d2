/* The public key's side of CKM_RSA_PKCS (RFC 8017 sections 7.2.1 and 8.2.2), and the length of a
 * PSS salt, for which no vault has an operation. OpenSSL's RSA functions could hand it to the
 * engine or provider that has loaded this module, so only its arithmetic is used. */
#include "base/der.h"
#include "base/secret.h"
#include "integrations/pkcs11/internal.h"

#include <openssl/bn.h>
#include <string.h>

enum { SIGNATURE_BLOCK = 1, ENCRYPTION_BLOCK = 2 };

/* Raises a block, which is as long as the modulus, to the public exponent. False if it is not below
 * the modulus, or without memory. */
static bool raise_block(uint8_t *out, struct pl_span block, const struct pl_agent_key *key)
{
    struct pl_rd all = pl_rd(key->public_key), numbers = pl_rd(pl_der(&all, PL_DER_SEQ));
    const struct pl_span modulus = pl_der_uint(&numbers), exponent = pl_der_uint(&numbers);
    BN_CTX *context = BN_CTX_new();
    BIGNUM *n = BN_bin2bn(modulus.p, (int)modulus.n, NULL);
    BIGNUM *e = BN_bin2bn(exponent.p, (int)exponent.n, NULL);
    BIGNUM *x = BN_bin2bn(block.p, (int)block.n, NULL);
    const bool raised = context && n && e && x && modulus.n == block.n && BN_is_odd(n) &&
                        BN_ucmp(x, n) < 0 && BN_mod_exp_mont(x, x, e, n, context, NULL) &&
                        BN_bn2binpad(x, out, (int)block.n) >= 0;
    BN_clear_free(x);
    BN_free(e);
    BN_free(n);
    BN_CTX_free(context);
    return raised;
}

CK_RV p11_rsa_encrypt(uint8_t *out, size_t n, const struct pl_agent_key *key,
                      struct pl_span plaintext)
{
    uint8_t block[P11_RSA_BYTES_MAX] = {0, ENCRYPTION_BLOCK};
    PL_ASSERT(n <= sizeof(block) && plaintext.n + P11_PKCS1_PADDING_BYTES <= n);
    const size_t separator = n - plaintext.n - 1;
    P11_TRY(p11_random(block + 2, separator - 2));
    for (size_t i = 2; i < separator; i++)
        while (block[i] == 0)
            P11_TRY(p11_random(&block[i], 1));
    if (plaintext.n)
        memcpy(block + separator + 1, plaintext.p, plaintext.n);
    const bool raised = raise_block(out, pl_span(block, n), key);
    pl_wipe(block, sizeof(block));
    return raised ? CKR_OK : CKR_FUNCTION_FAILED;
}

CK_RV p11_rsa_recover(struct pl_span *out, uint8_t block[static P11_RSA_BYTES_MAX],
                      const struct pl_agent_key *key, struct pl_span signature)
{
    const size_t n = signature.n;
    size_t separator = 2;
    PL_ASSERT(n <= P11_RSA_BYTES_MAX);
    P11_REQUIRE(raise_block(block, signature, key), CKR_SIGNATURE_INVALID);
    while (separator < n && block[separator] == 0xff)
        separator++;
    P11_REQUIRE(block[0] == 0 && block[1] == SIGNATURE_BLOCK && separator < n &&
                    block[separator] == 0 && separator + 1 >= P11_PKCS1_PADDING_BYTES,
                CKR_SIGNATURE_INVALID);
    *out = pl_span(block + separator + 1, n - separator - 1);
    return CKR_OK;
}

/* Removes the mask of MGF1 from the data block, which is then zeros, the byte 1 and the salt (RFC
 * 8017 section 9.1.2, steps 7 to 10). */
CK_RV p11_rsa_check_salt(const struct pl_agent_key *key, struct pl_span signature,
                         enum pl_scheme scheme, size_t salt_length)
{
    uint8_t block[P11_RSA_BYTES_MAX], mask[SHA512_DIGEST_LENGTH];
    const size_t digest_n = pl_scheme_row(scheme)->digest_n;
    const size_t hash_at = signature.n - 1 - digest_n, separator = hash_at - salt_length - 1;
    enum p11_hash kind = P11_SHA256;
    PL_ASSERT(signature.n <= sizeof(block) && separator < hash_at);
    while (p11_hash_bytes(kind) != digest_n)
        kind++;
    P11_REQUIRE(raise_block(block, signature, key), CKR_SIGNATURE_INVALID);
    for (size_t at = 0; at < hash_at; at += digest_n) {
        const uint8_t counter[] = {0, 0, 0, (uint8_t)(at / digest_n)};
        union p11_hash_state h;
        p11_hash_start(&h, kind);
        p11_hash_update(&h, kind, pl_span(block + hash_at, digest_n));
        p11_hash_update(&h, kind, PL_ARR(counter));
        p11_hash_finish(mask, &h, kind);
        for (size_t i = 0; i < digest_n && at + i < hash_at; i++)
            block[at + i] ^= mask[i];
    }
    block[0] &= 0x7f;
    P11_REQUIRE(pl_span_zero(pl_span(block, separator)) && block[separator] == 1,
                CKR_SIGNATURE_INVALID);
    return CKR_OK;
}
