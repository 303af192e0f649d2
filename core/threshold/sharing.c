/* Polynomials over the scalars, their commitments, and the dealing of an existing key. */
#include "threshold/internal.h"

#include <string.h>

unsigned pl_members_count(pl_member_set set)
{
    unsigned count = 0;
    for (; set; set &= set - 1)
        count++;
    return count;
}

unsigned pl_members_next(pl_member_set set, unsigned after)
{
    for (unsigned i = after + 1; i <= PL_MEMBERS_MAX; i++)
        if (set & pl_member(i))
            return i;
    return 0;
}

pl_err pl_threshold_check_size(unsigned k, unsigned n)
{
    PL_REQUIRE(k >= 2 && k <= n && n <= PL_MEMBERS_MAX, THRESHOLD_PARAMS);
    return PL_OK;
}

void pl_polynomial_wipe(struct pl_polynomial *f) { pl_wipe(f, sizeof(*f)); }

void pl_stream_scalar(struct pl_scalar *out, struct pl_span stream, unsigned index)
{
    const uint8_t counter[8] = {(uint8_t)index};
    pl_scalar_hash(out, PL_PARTS(stream, PL_ARR(counter)));
}

void pl_polynomial_generate(struct pl_polynomial *f, unsigned k, const struct pl_scalar *constant,
                            struct pl_span stream)
{
    f->k = k;
    for (unsigned i = 0; i < k; i++)
        pl_stream_scalar(&f->coefficient[i], stream, i);
    if (constant)
        f->coefficient[0] = *constant;
}

void pl_polynomial_evaluate(struct pl_scalar *out, const struct pl_polynomial *f, unsigned member)
{
    PL_ASSERT(member >= 1 && member <= PL_MEMBERS_MAX); /* f(0) is the secret */
    const struct pl_scalar x = pl_scalar_of((uint8_t)member);
    *out = f->coefficient[f->k - 1];
    for (unsigned i = f->k - 1; i-- > 0;) {
        pl_scalar_mul(out, out, &x);
        pl_scalar_add(out, out, &f->coefficient[i]);
    }
}

void pl_polynomial_commit(struct pl_threshold_key *out, const struct pl_polynomial *f, unsigned n)
{
    *out = (struct pl_threshold_key){.k = f->k, .n = n};
    for (unsigned i = 0; i < f->k; i++)
        pl_point_base(&out->commitment[i], &f->coefficient[i]);
}

void pl_verification_share(struct pl_point *out, const struct pl_threshold_key *key,
                           unsigned member)
{
    const struct pl_scalar x = pl_scalar_of((uint8_t)member);
    *out = key->commitment[key->k - 1];
    for (unsigned i = key->k - 1; i-- > 0;) {
        pl_point_mul(out, &x, out);
        pl_point_add(out, out, &key->commitment[i]);
    }
}

bool pl_share_matches(const struct pl_threshold_key *key, const struct pl_threshold_share *share)
{
    struct pl_point expected, actual;
    if (share->member < 1 || share->member > key->n)
        return false;
    pl_verification_share(&expected, key, share->member);
    pl_point_base(&actual, &share->secret);
    return pl_point_eq(&expected, &actual);
}

void pl_lagrange(struct pl_scalar *out, pl_member_set set, unsigned member)
{
    const struct pl_scalar own = pl_scalar_of((uint8_t)member);
    struct pl_scalar numerator = pl_scalar_of(1), denominator = pl_scalar_of(1);
    PL_ASSERT(set & pl_member(member));
    PL_EACH_MEMBER(i, set & ~pl_member(member)) {
        struct pl_scalar x = pl_scalar_of((uint8_t)i);
        pl_scalar_mul(&numerator, &numerator, &x);
        pl_scalar_sub(&x, &x, &own);
        pl_scalar_mul(&denominator, &denominator, &x);
    }
    pl_scalar_invert(&denominator, &denominator);
    pl_scalar_mul(out, &numerator, &denominator);
}

void pl_threshold_key_write(struct pl_wr *w, const struct pl_threshold_key *key)
{
    pl_wr_u8(w, (uint8_t)key->k);
    pl_wr_u8(w, (uint8_t)key->n);
    pl_wr_bytes(w, pl_span(key->commitment, key->k * sizeof(struct pl_point)));
}

pl_err pl_threshold_key_read(struct pl_threshold_key *out, struct pl_span in)
{
    struct pl_rd r = pl_rd(in);
    struct pl_threshold_key key = {0};
    *out = key;
    key.k = pl_rd_u8(&r);
    key.n = pl_rd_u8(&r);
    const struct pl_span points = pl_rd_bytes(&r, key.k * sizeof(struct pl_point));
    PL_TRY(pl_rd_end(&r));
    PL_TRY(pl_threshold_check_size(key.k, key.n));
    for (size_t i = 0; i < key.k; i++)
        PL_TRY(pl_point_read(&key.commitment[i], points.p + i * PL_POINT_BYTES));
    *out = key;
    return PL_OK;
}

void pl_threshold_key_load(struct pl_threshold_key *out, unsigned n, struct pl_span commitments)
{
    *out = (struct pl_threshold_key){.k = (unsigned)(commitments.n / PL_POINT_BYTES), .n = n};
    PL_ASSERT(commitments.n % PL_POINT_BYTES == 0 && pl_threshold_check_size(out->k, n) == PL_OK);
    memcpy(out->commitment, commitments.p, commitments.n);
}

pl_err pl_threshold_share_read(struct pl_threshold_share *out, const struct pl_threshold_key *key,
                               unsigned member, const uint8_t in[static PL_SCALAR_BYTES])
{
    PL_CLEAR_STACK_ON_RETURN;
    out->member = member;
    if (pl_scalar_read(&out->secret, in) == PL_OK && pl_share_matches(key, out))
        return PL_OK;
    pl_wipe(out, sizeof(*out));
    return PL_FAIL(THRESHOLD_SHARE);
}

pl_err pl_threshold_deal(struct pl_threshold_key *key, struct pl_threshold_share *shares,
                         unsigned k, unsigned n, const uint8_t seed[static PL_ED25519_SEED_BYTES],
                         const uint8_t entropy[static PL_THRESHOLD_ENTROPY_BYTES])
{
    PL_CLEAR_STACK_ON_RETURN;
    struct pl_polynomial f PL_CLEANUP(pl_polynomial_wipe) = {0};
    PL_SECRET_SCALAR(secret);
    PL_SECRET_SCALAR(stream);
    PL_TRY(pl_threshold_check_size(k, n));
    pl_scalar_from_seed(&secret, seed);
    /* With the secret mixed in, poor entropy does not reveal the key to a single member. */
    pl_scalar_hash(&stream, PL_PARTS(PL_LIT("pleiad deal 1"), PL_ARR(secret.bytes),
                                     pl_span(entropy, PL_THRESHOLD_ENTROPY_BYTES),
                                     pl_span(&(uint8_t){(uint8_t)k}, 1)));
    pl_polynomial_generate(&f, k, &secret, PL_ARR(stream.bytes));
    pl_polynomial_commit(key, &f, n);
    for (unsigned i = 1; i <= n; i++) {
        shares[i - 1].member = i;
        pl_polynomial_evaluate(&shares[i - 1].secret, &f, i);
    }
    return PL_OK;
}
