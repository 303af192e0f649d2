#include "threshold/ecdsa_sharing.h"
#include "threshold/internal.h"

#include <string.h>

pl_err pl_ecdsa_derive_scalar(struct pl_p256_math *m, struct pl_p256_scalar *out,
                              pl_ecdsa_candidate *candidate, const void *arg)
{
    for (unsigned counter = 0; counter <= UINT8_MAX; counter++) {
        PL_TRY(candidate(out->bytes, (uint8_t)counter, arg));
        const pl_err e = pl_p256_scalar_check(m, out);
        if (pl_err_code(e) != PL_E_GROUP_ELEMENT)
            return e;
    }
    return PL_FAIL(CRYPTO_FAILED);
}

/* ---- Dealing -------------------------------------------------------------------------------- */

struct imported {
    const uint8_t *key, *entropy;
};

/* With the key mixed in, poor entropy does not reveal the key to a single member. */
static pl_err slope_candidate(uint8_t out[static PL_P256_PRIV_BYTES], uint8_t counter,
                              const void *arg)
{
    const struct imported *in = arg;
    return pl_hmac(NULL, out, pl_span(in->entropy, PL_THRESHOLD_ENTROPY_BYTES),
                   PL_PARTS(PL_LIT("pleiad ecdsa deal 1"), pl_span(in->key, PL_P256_PRIV_BYTES),
                            pl_span(&counter, 1)));
}

pl_err pl_ecdsa_line_of_key(struct pl_p256_math *m, struct pl_ecdsa_line *out,
                            const uint8_t key[static PL_P256_PRIV_BYTES],
                            const uint8_t entropy[static PL_THRESHOLD_ENTROPY_BYTES])
{
    memcpy(out->coefficient[0].bytes, key, PL_P256_PRIV_BYTES);
    PL_REQUIRE(pl_p256_scalar_check(m, &out->coefficient[0]) == PL_OK, KEY_VALUE);
    return pl_ecdsa_derive_scalar(m, &out->coefficient[1], slope_candidate,
                                  &(struct imported){key, entropy});
}

pl_err pl_ecdsa_line_points(struct pl_p256_math *m, struct pl_ecdsa_points *out,
                            const struct pl_ecdsa_line *line)
{
    PL_TRY(pl_p256_point_base(m, &out->point[0], &line->coefficient[0]));
    return pl_p256_point_base(m, &out->point[1], &line->coefficient[1]);
}

pl_err pl_ecdsa_line_share(struct pl_p256_math *m, struct pl_p256_scalar *out,
                           const struct pl_ecdsa_line *line, unsigned member)
{
    PL_ASSERT(member >= 1 && member <= PL_ECDSA_MEMBERS_MAX); /* the value at 0 is the secret */
    PL_TRY(pl_p256_scalar_times(m, out, &line->coefficient[1], (int)member));
    return pl_p256_scalar_add(m, out, out, &line->coefficient[0]);
}

pl_err pl_ecdsa_promise(uint8_t out[static PL_ECDSA_PROMISE_BYTES],
                        const uint8_t terms_sha256[static PL_SHA256_BYTES], unsigned dealer,
                        const struct pl_ecdsa_points *points)
{
    const uint8_t number = (uint8_t)dealer;
    return pl_sha256(NULL, out,
                     PL_PARTS(PL_LIT("pleiad ecdsa promise 1"),
                              pl_span(terms_sha256, PL_SHA256_BYTES), pl_span(&number, 1),
                              pl_span(points, sizeof(*points))));
}

/* ---- Receiving ------------------------------------------------------------------------------ */

/* The member's share times G, computed from the points. */
static pl_err point_of_member(struct pl_p256_math *m, struct pl_p256_point *out,
                              const struct pl_ecdsa_points *points, unsigned member)
{
    struct pl_p256_point terms[] = {points->point[0], points->point[1]};
    struct pl_p256_scalar number;
    PL_TRY(pl_p256_scalar_of_vartime(m, &number, (int)member));
    PL_TRY(pl_p256_point_mul_vartime(m, &terms[1], &number, &terms[1]));
    return pl_p256_point_sum_vartime(m, out, terms, 2);
}

static pl_err compare_share(struct pl_p256_math *m, const struct pl_ecdsa_share *share,
                            unsigned member)
{
    struct pl_p256_point expected, actual;
    PL_TRY(pl_p256_scalar_check(m, &share->secret));
    PL_TRY(point_of_member(m, &expected, &share->points, member));
    PL_TRY(pl_p256_point_base(m, &actual, &share->secret));
    PL_REQUIRE(pl_p256_point_eq_vartime(&expected, &actual), DKG_SHARE);
    return PL_OK;
}

pl_err pl_ecdsa_share_check(struct pl_p256_math *m, const struct pl_ecdsa_share *share,
                            unsigned member)
{
    const pl_err e = compare_share(m, share, member);
    PL_REQUIRE(pl_err_code(e) != PL_E_GROUP_ELEMENT, DKG_SHARE);
    return e;
}

/* The product of j / (j - dealer) over the other dealers j. Neither part exceeds 8!. */
static pl_err lagrange(struct pl_p256_math *m, struct pl_p256_scalar *out, pl_member_set dealers,
                       unsigned dealer)
{
    struct pl_p256_scalar divisor;
    int numerator = 1, denominator = 1;
    PL_ASSERT((dealers & pl_member(dealer)) && !(dealers & ~pl_members_all(PL_ECDSA_MEMBERS_MAX)));
    PL_EACH_MEMBER(j, dealers & ~pl_member(dealer)) {
        numerator *= (int)j;
        denominator *= (int)j - (int)dealer;
    }
    PL_TRY(pl_p256_scalar_of_vartime(m, out, numerator));
    PL_TRY(pl_p256_scalar_of_vartime(m, &divisor, denominator));
    return pl_p256_scalar_divide_vartime(m, out, out, &divisor);
}

pl_err pl_ecdsa_share_weigh(struct pl_p256_math *m, struct pl_ecdsa_share *share,
                            const struct pl_ecdsa_points *old, pl_member_set dealers,
                            unsigned dealer)
{
    struct pl_p256_point *point = share->points.point, old_share;
    struct pl_p256_scalar weight;
    PL_TRY(point_of_member(m, &old_share, old, dealer));
    PL_REQUIRE(pl_p256_point_eq_vartime(&old_share, &point[0]), RESHARE_KEY);
    PL_TRY(lagrange(m, &weight, dealers, dealer));
    PL_TRY(pl_p256_point_mul_vartime(m, &point[0], &weight, &point[0]));
    PL_TRY(pl_p256_point_mul_vartime(m, &point[1], &weight, &point[1]));
    return pl_p256_scalar_scale(m, &share->secret, &share->secret, &weight);
}

pl_err pl_ecdsa_share_add(struct pl_p256_math *m, struct pl_ecdsa_share *sum,
                          const struct pl_ecdsa_share *share)
{
    for (size_t i = 0; i < PL_ECDSA_THRESHOLD; i++) {
        const struct pl_p256_point terms[] = {sum->points.point[i], share->points.point[i]};
        PL_TRY(pl_p256_point_sum_vartime(m, &sum->points.point[i], terms, 2));
    }
    return pl_p256_scalar_add(m, &sum->secret, &sum->secret, &share->secret);
}

pl_err pl_ecdsa_pair_key(uint8_t out[static PL_ECDSA_PAIR_KEY_BYTES],
                         const uint8_t agreed[static PL_X25519_BYTES],
                         const uint8_t ceremony_id[static PL_SHA256_BYTES], uint32_t run,
                         unsigned member, unsigned other)
{
    uint8_t numbers[sizeof(run) + 2];
    struct pl_wr w = pl_wr_fixed(numbers, sizeof(numbers));
    PL_ASSERT(member != other);
    pl_wr_be32(&w, run);
    pl_wr_u8(&w, (uint8_t)(member < other ? member : other));
    pl_wr_u8(&w, (uint8_t)(member < other ? other : member));
    return pl_hmac(NULL, out, pl_span(agreed, PL_X25519_BYTES),
                   PL_PARTS(PL_LIT("pleiad ecdsa pair 1"), pl_span(ceremony_id, PL_SHA256_BYTES),
                            PL_ARR(numbers)));
}

void pl_ecdsa_sharing_write(struct pl_wr *w, unsigned n, struct pl_span points)
{
    pl_wr_u8(w, PL_ECDSA_THRESHOLD);
    pl_wr_u8(w, (uint8_t)n);
    pl_wr_bytes(w, points);
}
