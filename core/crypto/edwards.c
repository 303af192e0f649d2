#include "crypto/edwards.h"
#include "crypto/internal.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

enum { KEPT_POINTS = 2048 };

struct pl_kept_point {
    uint8_t scalar_hash[PL_SHA256_BYTES];
    struct pl_point product;
};

void pl_scalar_wipe(struct pl_scalar *s) { pl_wipe(s, sizeof(*s)); }

void pl_edwards_hash(uint8_t out[static PL_SHA512_BYTES], const struct pl_span *parts, size_t n)
{
    crypto_hash_sha512_state state;
    crypto_hash_sha512_init(&state);
    for (size_t i = 0; i < n; i++)
        if (parts[i].n)
            crypto_hash_sha512_update(&state, parts[i].p, parts[i].n);
    crypto_hash_sha512_final(&state, out);
    pl_wipe(&state, sizeof(state));
}

static void reduce_and_wipe(struct pl_scalar *out, uint8_t wide[static PL_SHA512_BYTES])
{
    crypto_core_ed25519_scalar_reduce(out->bytes, wide);
    pl_wipe(wide, PL_SHA512_BYTES);
}

pl_err pl_scalar_read(struct pl_scalar *out, const uint8_t in[static PL_SCALAR_BYTES])
{
    uint8_t wide[PL_SHA512_BYTES] = {0};
    PL_SECRET_SCALAR(reduced);
    memcpy(wide, in, PL_SCALAR_BYTES);
    reduce_and_wipe(&reduced, wide);
    bool canonical = pl_ct_eq(reduced.bytes, in, PL_SCALAR_BYTES);
    pl_ct_declassify(&canonical, sizeof(canonical)); /* the sender sees the refusal */
    pl_scalar_wipe(out);
    PL_REQUIRE(canonical, GROUP_ELEMENT);
    *out = reduced;
    return PL_OK;
}

struct pl_scalar pl_scalar_of(uint8_t number) { return (struct pl_scalar){{number}}; }

void pl_scalar_hash(struct pl_scalar *out, const struct pl_span *parts, size_t n)
{
    uint8_t wide[PL_SHA512_BYTES];
    pl_edwards_hash(wide, parts, n);
    reduce_and_wipe(out, wide);
}

void pl_scalar_clamp(struct pl_scalar *out, const uint8_t key[static PL_SCALAR_BYTES])
{
    uint8_t wide[PL_SHA512_BYTES] = {0};
    memcpy(wide, key, PL_SCALAR_BYTES);
    wide[0] &= 0xf8;
    wide[31] = (uint8_t)((wide[31] & 0x7f) | 0x40);
    reduce_and_wipe(out, wide);
}

void pl_scalar_from_seed(struct pl_scalar *out, const uint8_t seed[static PL_ED25519_SEED_BYTES])
{
    uint8_t hash[PL_SHA512_BYTES];
    pl_edwards_hash(hash, &(struct pl_span){seed, PL_ED25519_SEED_BYTES}, 1);
    pl_scalar_clamp(out, hash);
    pl_wipe(hash, sizeof(hash));
}

void pl_scalar_add(struct pl_scalar *out, const struct pl_scalar *a, const struct pl_scalar *b)
{
    crypto_core_ed25519_scalar_add(out->bytes, a->bytes, b->bytes);
}

void pl_scalar_sub(struct pl_scalar *out, const struct pl_scalar *a, const struct pl_scalar *b)
{
    crypto_core_ed25519_scalar_sub(out->bytes, a->bytes, b->bytes);
}

void pl_scalar_mul(struct pl_scalar *out, const struct pl_scalar *a, const struct pl_scalar *b)
{
    crypto_core_ed25519_scalar_mul(out->bytes, a->bytes, b->bytes);
}

void pl_scalar_invert(struct pl_scalar *out, const struct pl_scalar *a)
{
    PL_SECRET_SCALAR(inverse);
    PL_ASSERT(crypto_core_ed25519_scalar_invert(inverse.bytes, a->bytes) == 0);
    *out = inverse;
}

/* P has order L exactly if (L - 1)P = -P and P is not the identity. libsodium encodes the product
 * canonically and -P differs from P only in the sign bit, so one comparison checks both the order
 * and the encoding, whether or not the library's own subgroup check is complete. */
pl_err pl_point_read(struct pl_point *out, const uint8_t in[static PL_POINT_BYTES])
{
    const struct pl_scalar one = pl_scalar_of(1);
    struct pl_scalar minus_one;
    struct pl_point p;
    crypto_core_ed25519_scalar_negate(minus_one.bytes, one.bytes);
    PL_REQUIRE(crypto_scalarmult_ed25519_noclamp(p.bytes, minus_one.bytes, in) == 0, GROUP_ELEMENT);
    p.bytes[PL_POINT_BYTES - 1] ^= 0x80;
    PL_REQUIRE(pl_ct_eq(p.bytes, in, PL_POINT_BYTES), GROUP_ELEMENT);
    *out = p;
    return PL_OK;
}

/* libsodium reports the identity, as a factor or as the product, as a failure. Any other failure
 * means that a caller bypassed pl_point_read(). */
static void set_identity(struct pl_point *out, const struct pl_scalar *s, bool factor_is_identity)
{
    PL_ASSERT(factor_is_identity || pl_span_zero(PL_ARR(s->bytes)));
    *out = PL_POINT_IDENTITY;
}

void pl_point_base(struct pl_point *out, const struct pl_scalar *s)
{
    if (crypto_scalarmult_ed25519_base_noclamp(out->bytes, s->bytes) != 0)
        set_identity(out, s, false);
    pl_ct_declassify(out, sizeof(*out)); /* a public key or a commitment */
}

void pl_point_base_kept(struct pl_crypto *c, struct pl_point *out, const struct pl_scalar *s)
{
    const struct pl_span parts[] = {PL_LIT("pleiad kept point 1"), PL_ARR(s->bytes)};
    uint8_t hash[PL_SHA256_BYTES];
    if (!c->points)
        c->points = calloc(KEPT_POINTS, sizeof(*c->points));
    if (!c->points || pl_sha256(c, hash, parts, 2) != PL_OK) {
        pl_point_base(out, s);
        return;
    }
    pl_ct_declassify(hash, sizeof(hash)); /* like the product, it can only confirm a guess */
    struct pl_kept_point *kept = &c->points[(hash[0] << 8 | hash[1]) % KEPT_POINTS];
    if (memcmp(kept->scalar_hash, hash, sizeof(hash)) != 0) {
        memcpy(kept->scalar_hash, hash, sizeof(hash));
        pl_point_base(&kept->product, s);
    }
    *out = kept->product;
}

void pl_point_mul(struct pl_point *out, const struct pl_scalar *s, const struct pl_point *p)
{
    const struct pl_point factor = *p; /* libsodium uses `out` as scratch space */
    if (crypto_scalarmult_ed25519_noclamp(out->bytes, s->bytes, factor.bytes) != 0)
        set_identity(out, s, pl_point_is_identity(&factor));
}

void pl_point_add(struct pl_point *out, const struct pl_point *a, const struct pl_point *b)
{
    PL_ASSERT(crypto_core_ed25519_add(out->bytes, a->bytes, b->bytes) == 0);
}

/* Doubles and adds, which for a few bits costs less than libsodium's check of its input alone. */
void pl_point_mul_small_vartime(struct pl_point *out, unsigned factor, const struct pl_point *p)
{
    struct pl_point product = factor ? *p : PL_POINT_IDENTITY;
    unsigned bit = 0;
    while (factor >> bit > 1)
        bit++;
    while (bit-- > 0) {
        pl_point_add(&product, &product, &product);
        if (factor >> bit & 1)
            pl_point_add(&product, &product, p);
    }
    *out = product;
}

bool pl_point_eq(const struct pl_point *a, const struct pl_point *b)
{
    return memcmp(a->bytes, b->bytes, PL_POINT_BYTES) == 0;
}

bool pl_point_is_identity(const struct pl_point *p) { return pl_point_eq(p, &PL_POINT_IDENTITY); }

pl_err pl_point_read_checking(struct pl_point *out, const uint8_t in[static PL_POINT_BYTES],
                              enum pl_point_check check)
{
    if (check != PL_POINT_CHECK_LIBRARY)
        return pl_point_read(out, in);
    PL_REQUIRE(crypto_core_ed25519_is_valid_point(in) == 1, GROUP_ELEMENT);
    memmove(out->bytes, in, PL_POINT_BYTES);
    return PL_OK;
}

pl_err pl_point_read_sum(struct pl_point *out, const uint8_t a[static PL_POINT_BYTES],
                         const struct pl_scalar *s, const uint8_t b[static PL_POINT_BYTES],
                         enum pl_point_check check)
{
    struct pl_point p;
    PL_TRY(pl_point_read_checking(&p, a, check));
    if (check != PL_POINT_CHECK_LIBRARY) /* otherwise the multiplication checks b */
        PL_TRY(pl_point_read(&p, b));
    PL_REQUIRE(crypto_scalarmult_ed25519_noclamp(p.bytes, s->bytes, b) == 0, GROUP_ELEMENT);
    PL_REQUIRE(crypto_core_ed25519_add(out->bytes, a, p.bytes) == 0, GROUP_ELEMENT);
    return PL_OK;
}

/* Tries an invalid encoding with either sign bit, and sets *flawed if libsodium accepts one. */
static pl_err probe(bool *flawed, struct pl_point invalid)
{
    const struct pl_scalar one = pl_scalar_of(1);
    struct pl_point ignored;
    for (unsigned sign = 0; sign < 2; sign++) {
        PL_REQUIRE(pl_point_read(&ignored, invalid.bytes) != PL_OK, CRYPTO_INIT);
        if (crypto_core_ed25519_is_valid_point(invalid.bytes) != 0 ||
            crypto_scalarmult_ed25519_noclamp(ignored.bytes, one.bytes, invalid.bytes) == 0)
            *flawed = true;
        invalid.bytes[PL_POINT_BYTES - 1] ^= 0x80;
    }
    return PL_OK;
}

/* The 19 values of y from 2^255 - 19 upwards. */
static pl_err probe_unreduced(bool *flawed)
{
    struct pl_point p;
    memset(&p, 0xff, sizeof(p));
    for (; p.bytes[0] >= 0xed; p.bytes[0]--)
        PL_TRY(probe(flawed, p));
    return PL_OK;
}

pl_err pl_edwards_self_test(enum pl_point_check *out)
{
    static const uint8_t order_8[PL_POINT_BYTES] = {0x26, 0xe8, 0x95, 0x8f, 0xc2, 0xb2, 0x27, 0xb0,
                                                    0x45, 0xc3, 0xf4, 0x89, 0xf2, 0xef, 0x98, 0xf0,
                                                    0xd5, 0xdf, 0xac, 0x05, 0xd3, 0xc6, 0x33, 0x39,
                                                    0xb1, 0x38, 0x02, 0x88, 0x6d, 0x53, 0xfc, 0x05};
    const struct pl_scalar one = pl_scalar_of(1);
    struct pl_point mixed, small = PL_POINT_IDENTITY;
    bool flawed = false;
    *out = PL_POINT_CHECK_OWN;
    pl_point_base(&mixed, &one);
    for (unsigned i = 1; i <= 8; i++) { /* the eighth sum is the base point again */
        PL_REQUIRE(crypto_core_ed25519_add(mixed.bytes, mixed.bytes, order_8) == 0 &&
                       crypto_core_ed25519_add(small.bytes, small.bytes, order_8) == 0,
                   CRYPTO_INIT);
        PL_TRY(i < 8 ? probe(&flawed, mixed) : PL_OK);
        PL_TRY(probe(&flawed, small));
    }
    PL_REQUIRE(pl_point_read(&mixed, mixed.bytes) == PL_OK, CRYPTO_INIT);
    PL_TRY(probe_unreduced(&flawed));
    *out = flawed ? PL_POINT_CHECK_OWN : PL_POINT_CHECK_LIBRARY;
    return PL_OK;
}
