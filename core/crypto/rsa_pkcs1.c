/* RSAES-PKCS1-v1_5 decryption with implicit rejection (draft-irtf-cfrg-rsa-guidance). OpenSSL has
 * this only from version 3.2 on, and every replica of a key must give the same answer. */
#include "base/secret.h"
#include "crypto/internal.h"
#include "crypto/rsa.h"

#include <openssl/rsa.h>

enum {
    OVERHEAD = 11, /* 0, 2, at least eight bytes that are not zero, and 0 */
    LENGTH_CANDIDATES = 128,
};

struct secrets {
    uint8_t block[PL_RSA_BYTES_MAX], substitute[PL_RSA_BYTES_MAX];
    uint8_t exponent[PL_RSA_BYTES_MAX], exponent_sha256[PL_SHA256_BYTES];
    uint8_t derivation_key[PL_SHA256_BYTES], lengths[2 * LENGTH_CANDIDATES];
};

static void wipe_secrets(struct secrets *s) { pl_wipe(s, sizeof(*s)); }

/* All ones if a < b, and otherwise zero. Both are below 2^31. */
static uint32_t mask_if_less(uint32_t a, uint32_t b) { return pl_ct_mask((a - b) >> 31); }

static uint32_t choose(uint32_t mask, uint32_t if_set, uint32_t if_clear)
{
    return (if_set & mask) | (if_clear & ~mask);
}

/* The draft's function IRPRF. n is a multiple of the hash's size. */
static pl_err expand(struct pl_crypto *c, uint8_t *out, size_t n, const struct secrets *s,
                     struct pl_span label)
{
    const uint8_t bits[2] = {(uint8_t)(n >> 5), (uint8_t)(n << 3)};
    PL_ASSERT(n % PL_SHA256_BYTES == 0);
    for (size_t i = 0; i < n / PL_SHA256_BYTES; i++) {
        const uint8_t counter[2] = {0, (uint8_t)i};
        const struct pl_span parts[] = {PL_ARR(counter), label, PL_ARR(bits)};
        PL_TRY(pl_hmac(c, out + i * PL_SHA256_BYTES, PL_ARR(s->derivation_key), parts, 3));
    }
    return PL_OK;
}

static pl_err derive_substitute(struct pl_crypto *c, struct secrets *s, const RSA *rsa,
                                struct pl_span ciphertext)
{
    const int size = (int)ciphertext.n;
    PL_REQUIRE(BN_bn2binpad(RSA_get0_d(rsa), s->exponent, size) == size, CRYPTO_FAILED);
    PL_TRY(pl_sha256_one(c, s->exponent_sha256, pl_span(s->exponent, ciphertext.n)));
    PL_TRY(pl_hmac(c, s->derivation_key, PL_ARR(s->exponent_sha256), &ciphertext, 1));
    PL_TRY(expand(c, s->lengths, sizeof(s->lengths), s, PL_LIT("length")));
    return expand(c, s->substitute, ciphertext.n, s, PL_LIT("message"));
}

/* The last candidate that a message can have as its length, or else 0. */
static uint32_t substitute_length(const struct secrets *s, uint32_t size)
{
    const uint32_t longest = size - OVERHEAD, bits = UINT32_MAX >> __builtin_clz(longest);
    uint32_t length = 0;
    for (size_t i = 0; i < sizeof(s->lengths); i += 2) {
        const uint32_t candidate = ((uint32_t)s->lengths[i] << 8 | s->lengths[i + 1]) & bits;
        length = choose(mask_if_less(longest, candidate), length, candidate);
    }
    return length;
}

/* Returns all ones if the padding is right, and then sets *out_length to that of the message. */
static uint32_t check_padding(uint32_t *out_length, const uint8_t *block, uint32_t size)
{
    uint32_t first_zero = 0;
    for (uint32_t i = size - 1; i >= 2; i--)
        first_zero = choose(mask_if_less(block[i], 1), i, first_zero);
    *out_length = size - 1 - first_zero;
    return mask_if_less(block[0] | (block[1] ^ 2U), 1) & ~mask_if_less(first_zero, OVERHEAD - 1);
}

pl_err pl_rsa_decrypt_pkcs1(struct pl_crypto *c, struct pl_rsa *key, struct pl_wr *out,
                            struct pl_span in)
{
    struct secrets s PL_CLEANUP(wipe_secrets) = {0};
    RSA *rsa = (RSA *)key;
    const int size = RSA_size(rsa);
    uint32_t length;
    /* This fails only on public facts. */
    const bool decrypted = in.n == (size_t)size &&
                           RSA_private_decrypt(size, in.p, s.block, rsa, RSA_NO_PADDING) == size;
    ERR_clear_error();
    PL_REQUIRE(decrypted, DECRYPT);
    PL_TRY(derive_substitute(c, &s, rsa, in));
    const uint32_t valid = check_padding(&length, s.block, (uint32_t)size);
    length = choose(valid, length, substitute_length(&s, (uint32_t)size));
    for (size_t i = 0; i < in.n; i++)
        s.block[i] = (uint8_t)choose(valid, s.block[i], s.substitute[i]);
    /* The caller receives this length, and a substitute can have any that a message can. */
    pl_ct_declassify(&length, sizeof(length));
    pl_wr_bytes(out, pl_span(s.block + in.n - length, length));
    return pl_wr_end(out);
}
