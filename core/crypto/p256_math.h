/* Scalars and points of P-256, by OpenSSL. G is the base point and q is its order. A scalar is 32
 * bytes, big endian. A point is X and then Y, so the identity has no encoding.
 *
 * A result may replace an input. Each function can also return CRYPTO_FAILED. */
#ifndef PL_CRYPTO_P256_MATH_H
#define PL_CRYPTO_P256_MATH_H

#include "crypto/crypto.h"

struct pl_p256_scalar {
    uint8_t bytes[PL_P256_PRIV_BYTES];
};
struct pl_p256_point {
    uint8_t bytes[PL_P256_PUB_BYTES];
};

/* OpenSSL's working memory for one operation. It borrows `c`, and keeps traces of secrets until
 * pl_p256_math_end() has wiped it and the stack. */
struct pl_p256_math;
PL_CHECKED pl_err pl_p256_math_begin(struct pl_p256_math **out, struct pl_crypto *c);
void pl_p256_math_end(struct pl_p256_math **m);
#define PL_P256_MATH(name) struct pl_p256_math *name PL_CLEANUP(pl_p256_math_end) = NULL

/* ---- For secrets -------------------------------------------------------------------------------
 *
 * The time is constant unless the top 64 bits of a scalar are zero or equal those of q, so a secret
 * must be uniform. Except in pl_p256_scalar_check(), each input must be less than q. */

/* GROUP_ELEMENT unless 0 < a < q. */
PL_CHECKED pl_err pl_p256_scalar_check(struct pl_p256_math *m, const struct pl_p256_scalar *a);
PL_CHECKED pl_err pl_p256_scalar_add(struct pl_p256_math *m, struct pl_p256_scalar *out,
                                     const struct pl_p256_scalar *a,
                                     const struct pl_p256_scalar *b);
PL_CHECKED pl_err pl_p256_scalar_mul(struct pl_p256_math *m, struct pl_p256_scalar *out,
                                     const struct pl_p256_scalar *a,
                                     const struct pl_p256_scalar *b);
/* These two multiply by a public factor, which is not zero and may be small. */
PL_CHECKED pl_err pl_p256_scalar_scale(struct pl_p256_math *m, struct pl_p256_scalar *out,
                                       const struct pl_p256_scalar *a,
                                       const struct pl_p256_scalar *factor);
PL_CHECKED pl_err pl_p256_scalar_times(struct pl_p256_math *m, struct pl_p256_scalar *out,
                                       const struct pl_p256_scalar *a, int factor);
/* Multiplies G. GROUP_ELEMENT if `a` is zero. */
PL_CHECKED pl_err pl_p256_point_base(struct pl_p256_math *m, struct pl_p256_point *out,
                                     const struct pl_p256_scalar *a);

/* ---- For public values only ----------------------------------------------------------------- */

/* These two reduce a number modulo q. */
PL_CHECKED pl_err pl_p256_scalar_of_vartime(struct pl_p256_math *m, struct pl_p256_scalar *out,
                                            int number);
PL_CHECKED pl_err pl_p256_scalar_reduce_vartime(struct pl_p256_math *m, struct pl_p256_scalar *out,
                                                const uint8_t bytes[static PL_P256_PRIV_BYTES]);
/* Divides a by b. GROUP_ELEMENT if b is zero. */
PL_CHECKED pl_err pl_p256_scalar_divide_vartime(struct pl_p256_math *m, struct pl_p256_scalar *out,
                                                const struct pl_p256_scalar *a,
                                                const struct pl_p256_scalar *b);
/* Replaces a by the smaller of a and q - a. */
PL_CHECKED pl_err pl_p256_scalar_lower_vartime(struct pl_p256_math *m, struct pl_p256_scalar *a);

/* These two return GROUP_ELEMENT if an input is not on the curve, or the result is the identity. */
PL_CHECKED pl_err pl_p256_point_sum_vartime(struct pl_p256_math *m, struct pl_p256_point *out,
                                            const struct pl_p256_point *points, size_t n);
PL_CHECKED pl_err pl_p256_point_mul_vartime(struct pl_p256_math *m, struct pl_p256_point *out,
                                            const struct pl_p256_scalar *a,
                                            const struct pl_p256_point *point);
bool pl_p256_point_eq_vartime(const struct pl_p256_point *a, const struct pl_p256_point *b);

#endif
