/* The prime-order group of Ed25519 and its scalars, by libsodium, in the encodings of RFC 8032.
 *
 * Only the functions here and in montgomery.h produce a pl_point or a pl_scalar, and bytes from
 * outside enter only through the readers. The arithmetic therefore cannot fail. An output may be
 * one of the inputs. Time does not depend on a scalar or a point, except on whether it is valid,
 * zero or the identity. Safe from any thread. */
#ifndef PL_CRYPTO_EDWARDS_H
#define PL_CRYPTO_EDWARDS_H

#include "crypto/crypto.h"

enum { PL_SCALAR_BYTES = 32, PL_POINT_BYTES = 32 };

struct pl_scalar {
    uint8_t bytes[PL_SCALAR_BYTES]; /* little endian, less than the group order L */
};
struct pl_point {
    uint8_t bytes[PL_POINT_BYTES];
};
#define PL_POINT_IDENTITY ((struct pl_point){{1}})

/* Declares a scalar that starts as zero and is wiped at the end of its scope. */
#define PL_SECRET_SCALAR(name) struct pl_scalar name PL_CLEANUP(pl_scalar_wipe) = {{0}}
void pl_scalar_wipe(struct pl_scalar *s);

/* SHA-512 of the concatenation of n parts. Unlike pl_sha512(), it leaves no state on the heap. */
void pl_edwards_hash(uint8_t out[static PL_SHA512_BYTES], const struct pl_span *parts, size_t n);

/* GROUP_ELEMENT, and zero in `out`, unless the number is less than L. */
PL_CHECKED pl_err pl_scalar_read(struct pl_scalar *out, const uint8_t in[static PL_SCALAR_BYTES]);
struct pl_scalar pl_scalar_of(uint8_t number);
/* pl_edwards_hash(), reduced modulo L. */
void pl_scalar_hash(struct pl_scalar *out, const struct pl_span *parts, size_t n);
/* The secret scalar of an X25519 private key (RFC 7748, section 5), reduced. It is never zero. */
void pl_scalar_clamp(struct pl_scalar *out, const uint8_t key[static PL_SCALAR_BYTES]);
/* The secret scalar of an Ed25519 private key (RFC 8032, 5.1.5). */
void pl_scalar_from_seed(struct pl_scalar *out, const uint8_t seed[static PL_ED25519_SEED_BYTES]);
void pl_scalar_add(struct pl_scalar *out, const struct pl_scalar *a, const struct pl_scalar *b);
void pl_scalar_sub(struct pl_scalar *out, const struct pl_scalar *a, const struct pl_scalar *b);
void pl_scalar_mul(struct pl_scalar *out, const struct pl_scalar *a, const struct pl_scalar *b);
void pl_scalar_invert(struct pl_scalar *out, const struct pl_scalar *a); /* zero aborts */

/* GROUP_ELEMENT unless this is the canonical encoding of a point of order L, which excludes the
 * identity. */
PL_CHECKED pl_err pl_point_read(struct pl_point *out, const uint8_t in[static PL_POINT_BYTES]);
/* s times the base point. The result counts as public. */
void pl_point_base(struct pl_point *out, const struct pl_scalar *s);
/* The same for a uniformly random s that will be multiplied again soon. `c` keeps recent products
 * under hashes of their scalars, which reveal no more than the products do. */
void pl_point_base_kept(struct pl_crypto *c, struct pl_point *out, const struct pl_scalar *s);
/* The results of these two are secret if an input is. */
void pl_point_mul(struct pl_point *out, const struct pl_scalar *s, const struct pl_point *p);
void pl_point_add(struct pl_point *out, const struct pl_point *a, const struct pl_point *b);
/* These three are for public points only. */
void pl_point_mul_small_vartime(struct pl_point *out, unsigned factor, const struct pl_point *p);
bool pl_point_eq(const struct pl_point *a, const struct pl_point *b);
bool pl_point_is_identity(const struct pl_point *p);

/* Who checks that a point has order L. libsodium's own check is faster, but some of its releases
 * accept points of mixed order (CVE-2025-69277). Only pl_edwards_self_test() may choose it. */
enum pl_point_check { PL_POINT_CHECK_OWN = 0, PL_POINT_CHECK_LIBRARY };

/* pl_point_read(), with the choice of the check. */
PL_CHECKED pl_err pl_point_read_checking(struct pl_point *out,
                                         const uint8_t in[static PL_POINT_BYTES],
                                         enum pl_point_check check);
/* Computes a + s * b for two encoded public points, where s is not zero. GROUP_ELEMENT unless
 * pl_point_read() would accept both points. */
PL_CHECKED pl_err pl_point_read_sum(struct pl_point *out, const uint8_t a[static PL_POINT_BYTES],
                                    const struct pl_scalar *s,
                                    const uint8_t b[static PL_POINT_BYTES],
                                    enum pl_point_check check);

/* For the start of a process. It tries seven points of mixed order, the eight points of small order
 * and every non-canonical encoding. Returns CRYPTO_INIT unless pl_point_read() refuses them all and
 * accepts the base point. *out is PL_POINT_CHECK_LIBRARY only if both libsodium's check of a point
 * and its multiplication refuse them all too. */
PL_CHECKED pl_err pl_edwards_self_test(enum pl_point_check *out);

#endif
