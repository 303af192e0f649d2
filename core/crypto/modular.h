/* Arithmetic modulo a public odd number `n`. Numbers are big endian, and those that are not spans
 * are as long as n. A result may replace an input. Each returns CRYPTO_FAILED on failure. */
#ifndef PL_CRYPTO_MODULAR_H
#define PL_CRYPTO_MODULAR_H

#include "crypto/crypto.h"

/* The base is public. The exponent is secret, apart from its length without leading zeros. */
PL_CHECKED pl_err pl_mod_power(uint8_t *out, const uint8_t *base, struct pl_span exponent,
                               struct pl_span n);

PL_CHECKED pl_err pl_mod_power_vartime(uint8_t *out, const uint8_t *base, struct pl_span exponent,
                                       struct pl_span n);
PL_CHECKED pl_err pl_mod_multiply_vartime(uint8_t *out, const uint8_t *a, const uint8_t *b,
                                          struct pl_span n);
/* Fails also if `a` has no inverse. */
PL_CHECKED pl_err pl_mod_invert_vartime(uint8_t *out, const uint8_t *a, struct pl_span n);

#endif
