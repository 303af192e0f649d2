/* Secrets enter only the calls of OpenSSL that docs/review/protocols/ecdsa.md lists under "Constant
 * time". Others, such as BN_mod_mul() and BN_mod_add(), branch on their operands. */
#include "crypto/p256_math.h"
#include "crypto/internal.h"

#include <stdlib.h>
#include <string.h>

enum { SCALAR_BYTES = PL_P256_PRIV_BYTES, WORD_BITS = 64 };

struct pl_p256_math {
    const EC_GROUP *group;
    const BIGNUM *q;
    BN_MONT_CTX *montgomery; /* of q; the group owns it */
    BN_CTX *bn;              /* not that of pl_crypto, which would keep the temporaries */
    BIGNUM *x, *y;           /* for secrets, with BN_FLG_CONSTTIME */
    BIGNUM *a, *b;           /* for public values */
    EC_POINT *result, *term;
};

pl_err pl_p256_math_begin(struct pl_p256_math **out, struct pl_crypto *c)
{
    const EC_GROUP *group = pl_p256_group(c);
    struct pl_p256_math *m = *out = group ? malloc(sizeof(*m)) : NULL;
    PL_REQUIRE(m, NO_MEMORY);
    *m = (struct pl_p256_math){.group = group,
                               .q = EC_GROUP_get0_order(group),
                               .montgomery = EC_GROUP_get_mont_data(group),
                               .bn = BN_CTX_secure_new(),
                               .x = BN_secure_new(),
                               .y = BN_secure_new(),
                               .a = BN_new(),
                               .b = BN_new(),
                               .result = EC_POINT_new(group),
                               .term = EC_POINT_new(group)};
    PL_REQUIRE(m->montgomery && m->bn && m->x && m->y && m->a && m->b && m->result && m->term,
               NO_MEMORY);
    BN_set_flags(m->x, BN_FLG_CONSTTIME);
    BN_set_flags(m->y, BN_FLG_CONSTTIME);
    return PL_OK;
}

void pl_p256_math_end(struct pl_p256_math **p)
{
    struct pl_p256_math *m = *p;
    if (!m)
        return;
    BN_CTX_free(m->bn); /* it clears its numbers */
    BN_clear_free(m->x);
    BN_clear_free(m->y);
    BN_free(m->a);
    BN_free(m->b);
    EC_POINT_clear_free(m->result);
    EC_POINT_free(m->term);
    free(m);
    *p = NULL;
    pl_crypto_clear_stack();
}

/* ---- For secrets ---------------------------------------------------------------------------- */

/* BN_bin2bn() skips leading zero bytes, which would show that a secret begins with one. */
static pl_err load_scalar(BIGNUM *out, const uint8_t bytes[static SCALAR_BYTES])
{
    uint8_t padded[1 + SCALAR_BYTES] = {1};
    memcpy(padded + 1, bytes, SCALAR_BYTES);
    const bool loaded =
        BN_bin2bn(padded, sizeof(padded), out) && BN_mask_bits(out, 8 * SCALAR_BYTES) == 1;
    pl_wipe(padded, sizeof(padded));
    PL_REQUIRE(loaded, CRYPTO_FAILED);
    return PL_OK;
}

static pl_err store_scalar(struct pl_p256_scalar *out, const BIGNUM *number)
{
    PL_REQUIRE(BN_bn2binpad(number, out->bytes, SCALAR_BYTES) == SCALAR_BYTES, CRYPTO_FAILED);
    return PL_OK;
}

pl_err pl_p256_scalar_check(struct pl_p256_math *m, const struct pl_p256_scalar *a)
{
    PL_TRY(load_scalar(m->x, a->bytes));
    PL_REQUIRE(BN_ucmp(m->x, m->q) < 0 && !BN_is_zero(m->x), GROUP_ELEMENT);
    return PL_OK;
}

pl_err pl_p256_scalar_add(struct pl_p256_math *m, struct pl_p256_scalar *out,
                          const struct pl_p256_scalar *a, const struct pl_p256_scalar *b)
{
    PL_TRY(load_scalar(m->x, a->bytes));
    PL_TRY(load_scalar(m->y, b->bytes));
    PL_REQUIRE(BN_mod_add_quick(m->x, m->x, m->y, m->q) == 1, CRYPTO_FAILED);
    return store_scalar(out, m->x);
}

static pl_err multiply_x(struct pl_p256_math *m, const BIGNUM *factor)
{
    PL_REQUIRE(BN_to_montgomery(m->x, m->x, m->montgomery, m->bn) == 1 &&
                   BN_mod_mul_montgomery(m->x, m->x, factor, m->montgomery, m->bn) == 1,
               CRYPTO_FAILED);
    return PL_OK;
}

pl_err pl_p256_scalar_mul(struct pl_p256_math *m, struct pl_p256_scalar *out,
                          const struct pl_p256_scalar *a, const struct pl_p256_scalar *b)
{
    PL_TRY(load_scalar(m->x, a->bytes));
    PL_TRY(load_scalar(m->y, b->bytes));
    PL_TRY(multiply_x(m, m->y));
    return store_scalar(out, m->x);
}

/* A factor whose top word is zero would leave OpenSSL's constant-time path. Its negative is long,
 * and so is q - 1, which restores the sign. */
pl_err pl_p256_scalar_scale(struct pl_p256_math *m, struct pl_p256_scalar *out,
                            const struct pl_p256_scalar *a, const struct pl_p256_scalar *factor)
{
    PL_TRY(load_scalar(m->a, factor->bytes));
    PL_REQUIRE(!BN_is_zero(m->a), CRYPTO_FAILED);
    PL_TRY(load_scalar(m->x, a->bytes));
    if (BN_num_bits(m->a) <= 8 * SCALAR_BYTES - WORD_BITS) {
        PL_REQUIRE(BN_sub(m->a, m->q, m->a) == 1, CRYPTO_FAILED);
        PL_TRY(multiply_x(m, m->a));
        PL_REQUIRE(BN_sub(m->a, m->q, BN_value_one()) == 1, CRYPTO_FAILED);
    }
    PL_TRY(multiply_x(m, m->a));
    return store_scalar(out, m->x);
}

pl_err pl_p256_scalar_times(struct pl_p256_math *m, struct pl_p256_scalar *out,
                            const struct pl_p256_scalar *a, int factor)
{
    struct pl_p256_scalar reduced;
    PL_TRY(pl_p256_scalar_of_vartime(m, &reduced, factor));
    return pl_p256_scalar_scale(m, out, a, &reduced);
}

/* The identity is encoded as a single byte. */
static pl_err store_point(struct pl_p256_math *m, struct pl_p256_point *out)
{
    uint8_t encoded[1 + sizeof(out->bytes)];
    const size_t n = EC_POINT_point2oct(m->group, m->result, POINT_CONVERSION_UNCOMPRESSED, encoded,
                                        sizeof(encoded), m->bn);
    PL_REQUIRE(n > 0, CRYPTO_FAILED);
    PL_REQUIRE(n == sizeof(encoded), GROUP_ELEMENT);
    memcpy(out->bytes, encoded + 1, sizeof(out->bytes));
    return PL_OK;
}

/* Projective coordinates reveal bits of the scalar, so only the affine ones are used further. */
pl_err pl_p256_point_base(struct pl_p256_math *m, struct pl_p256_point *out,
                          const struct pl_p256_scalar *a)
{
    PL_TRY(load_scalar(m->x, a->bytes));
    PL_REQUIRE(EC_POINT_mul(m->group, m->result, m->x, NULL, NULL, m->bn) == 1, CRYPTO_FAILED);
    return store_point(m, out);
}

/* ---- For public values only ----------------------------------------------------------------- */

pl_err pl_p256_scalar_of_vartime(struct pl_p256_math *m, struct pl_p256_scalar *out, int number)
{
    PL_REQUIRE(BN_set_word(m->a, (BN_ULONG)abs(number)) == 1, CRYPTO_FAILED);
    if (number < 0)
        PL_REQUIRE(BN_sub(m->a, m->q, m->a) == 1, CRYPTO_FAILED);
    return store_scalar(out, m->a);
}

pl_err pl_p256_scalar_reduce_vartime(struct pl_p256_math *m, struct pl_p256_scalar *out,
                                     const uint8_t bytes[static SCALAR_BYTES])
{
    PL_TRY(load_scalar(m->a, bytes));
    if (BN_ucmp(m->a, m->q) >= 0) /* it is less than 2q */
        PL_REQUIRE(BN_sub(m->a, m->a, m->q) == 1, CRYPTO_FAILED);
    return store_scalar(out, m->a);
}

pl_err pl_p256_scalar_divide_vartime(struct pl_p256_math *m, struct pl_p256_scalar *out,
                                     const struct pl_p256_scalar *a, const struct pl_p256_scalar *b)
{
    PL_TRY(load_scalar(m->a, a->bytes));
    PL_TRY(load_scalar(m->b, b->bytes));
    PL_REQUIRE(!BN_is_zero(m->b), GROUP_ELEMENT);
    PL_REQUIRE(BN_mod_inverse(m->b, m->b, m->q, m->bn) &&
                   BN_mod_mul(m->a, m->a, m->b, m->q, m->bn) == 1,
               CRYPTO_FAILED);
    return store_scalar(out, m->a);
}

pl_err pl_p256_scalar_lower_vartime(struct pl_p256_math *m, struct pl_p256_scalar *a)
{
    PL_TRY(load_scalar(m->a, a->bytes));
    PL_REQUIRE(BN_sub(m->b, m->q, m->a) == 1, CRYPTO_FAILED);
    return store_scalar(a, BN_ucmp(m->a, m->b) < 0 ? m->a : m->b);
}

/* EC_POINT_oct2point() checks that the coordinates are reduced, and satisfy the curve's equation.
 */
static pl_err load_point(struct pl_p256_math *m, EC_POINT *out, const struct pl_p256_point *point)
{
    uint8_t encoded[1 + sizeof(point->bytes)] = {POINT_CONVERSION_UNCOMPRESSED};
    memcpy(encoded + 1, point->bytes, sizeof(point->bytes));
    if (EC_POINT_oct2point(m->group, out, encoded, sizeof(encoded), m->bn) == 1)
        return PL_OK;
    ERR_clear_error();
    return PL_FAIL(GROUP_ELEMENT);
}

pl_err pl_p256_point_sum_vartime(struct pl_p256_math *m, struct pl_p256_point *out,
                                 const struct pl_p256_point *points, size_t n)
{
    PL_ASSERT(n > 0);
    PL_TRY(load_point(m, m->result, points));
    for (size_t i = 1; i < n; i++) {
        PL_TRY(load_point(m, m->term, &points[i]));
        PL_REQUIRE(EC_POINT_add(m->group, m->result, m->result, m->term, m->bn) == 1,
                   CRYPTO_FAILED);
    }
    return store_point(m, out);
}

pl_err pl_p256_point_mul_vartime(struct pl_p256_math *m, struct pl_p256_point *out,
                                 const struct pl_p256_scalar *a, const struct pl_p256_point *point)
{
    PL_TRY(load_point(m, m->term, point));
    PL_TRY(load_scalar(m->a, a->bytes));
    PL_REQUIRE(EC_POINT_mul(m->group, m->result, NULL, m->term, m->a, m->bn) == 1, CRYPTO_FAILED);
    return store_point(m, out);
}

bool pl_p256_point_eq_vartime(const struct pl_p256_point *a, const struct pl_p256_point *b)
{
    return memcmp(a->bytes, b->bytes, sizeof(a->bytes)) == 0;
}
