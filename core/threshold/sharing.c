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
    *out = key->commitment[key->k - 1];
    for (unsigned i = key->k - 1; i-- > 0;) {
        pl_point_mul_small_vartime(out, member, out);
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

/* The inverses modulo L of 1 to 15, which are the possible distances between two members. */
static const struct pl_scalar inverse[PL_MEMBERS_MAX - 1] = {
    {{0x01}},
    {{0xf7, 0xe9, 0x7a, 0x2e, 0x8d, 0x31, 0x09, 0x2c, 0x6b, 0xce, 0x7b,
      0x51, 0xef, 0x7c, 0x6f, 0x0a, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00,
      0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x08}},
    {{0x49, 0x8d, 0x4e, 0x93, 0x11, 0x42, 0x0c, 0x90, 0x39, 0x13, 0xa5,
      0x6c, 0x94, 0xa6, 0x94, 0xb8, 0xaa, 0xaa, 0xaa, 0xaa, 0xaa, 0xaa,
      0xaa, 0xaa, 0xaa, 0xaa, 0xaa, 0xaa, 0xaa, 0xaa, 0xaa, 0x0a}},
    {{0xf2, 0x5e, 0xb8, 0xc5, 0x53, 0xca, 0x0d, 0xc2, 0xa0, 0xb5, 0x39,
      0xfa, 0x66, 0x3b, 0xa7, 0x0f, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00,
      0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x0c}},
    {{0x96, 0x5d, 0x64, 0xdf, 0x9e, 0xe0, 0x36, 0xab, 0xf7, 0xb8, 0x64,
      0xed, 0x92, 0xcb, 0x5f, 0x37, 0x33, 0x33, 0x33, 0x33, 0x33, 0x33,
      0x33, 0x33, 0x33, 0x33, 0x33, 0x33, 0x33, 0x33, 0x33, 0x03}},
    {{0x9b, 0x30, 0x22, 0xf8, 0x95, 0x52, 0x0f, 0xf4, 0x07, 0x58, 0xce,
      0x87, 0x39, 0xd0, 0xb9, 0x66, 0x55, 0x55, 0x55, 0x55, 0x55, 0x55,
      0x55, 0x55, 0x55, 0x55, 0x55, 0x55, 0x55, 0x55, 0x55, 0x0d}},
    {{0x22, 0xd5, 0x90, 0x9f, 0xba, 0x32, 0x27, 0x31, 0x43, 0xcd, 0xfe,
      0x84, 0x8d, 0xda, 0x1f, 0x4c, 0x92, 0x24, 0x49, 0x92, 0x24, 0x49,
      0x92, 0x24, 0x49, 0x92, 0x24, 0x49, 0x92, 0x24, 0x49, 0x02}},
    {{0x79, 0x2f, 0xdc, 0xe2, 0x29, 0xe5, 0x06, 0x61, 0xd0, 0xda, 0x1c,
      0x7d, 0xb3, 0x9d, 0xd3, 0x07, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00,
      0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x06}},
    {{0xc3, 0xd9, 0xc4, 0xdb, 0x05, 0x16, 0x04, 0x30, 0x13, 0xb1, 0xe1,
      0xce, 0x86, 0x37, 0xdc, 0x92, 0xe3, 0x38, 0x8e, 0xe3, 0x38, 0x8e,
      0xe3, 0x38, 0x8e, 0xe3, 0x38, 0x8e, 0xe3, 0x38, 0x8e, 0x03}},
    {{0xcb, 0x2e, 0xb2, 0x6f, 0x4f, 0x70, 0x9b, 0xd5, 0x7b, 0x5c, 0xb2,
      0x76, 0xc9, 0xe5, 0xaf, 0x9b, 0x99, 0x99, 0x99, 0x99, 0x99, 0x99,
      0x99, 0x99, 0x99, 0x99, 0x99, 0x99, 0x99, 0x99, 0x99, 0x01}},
    {{0xa9, 0xc0, 0xf6, 0x25, 0xd2, 0x42, 0x3f, 0x0a, 0x7d, 0x31, 0x3e,
      0xf1, 0xf8, 0x28, 0x9c, 0x9e, 0x2e, 0xba, 0xe8, 0xa2, 0x8b, 0x2e,
      0xba, 0xe8, 0xa2, 0x8b, 0x2e, 0xba, 0xe8, 0xa2, 0x8b, 0x0e}},
    {{0x44, 0x02, 0x8c, 0x2a, 0xd8, 0xda, 0x10, 0x26, 0x6f, 0xfa, 0x62,
      0x15, 0x0c, 0x65, 0xcc, 0xbd, 0xaa, 0xaa, 0xaa, 0xaa, 0xaa, 0xaa,
      0xaa, 0xaa, 0xaa, 0xaa, 0xaa, 0xaa, 0xaa, 0xaa, 0xaa, 0x0e}},
    {{0x0b, 0x13, 0x4a, 0x52, 0x82, 0x7c, 0x08, 0x50, 0x8a, 0xbe, 0xd4,
      0x23, 0x8e, 0x24, 0x18, 0x6c, 0x27, 0x76, 0x62, 0x27, 0x76, 0x62,
      0x27, 0x76, 0x62, 0x27, 0x76, 0x62, 0x27, 0x76, 0x62, 0x07}},
    {{0x91, 0x6a, 0xc8, 0x4f, 0x5d, 0x99, 0x93, 0x98, 0xa1, 0x66, 0x7f,
      0xc2, 0x46, 0xed, 0x0f, 0x26, 0x49, 0x92, 0x24, 0x49, 0x92, 0x24,
      0x49, 0x92, 0x24, 0x49, 0x92, 0x24, 0x49, 0x92, 0x24, 0x01}},
    {{0xd0, 0x01, 0x70, 0x88, 0x46, 0xe2, 0x73, 0x1e, 0x8c, 0xfb, 0x1b,
      0x11, 0x70, 0xea, 0x09, 0xcb, 0xbb, 0xbb, 0xbb, 0xbb, 0xbb, 0xbb,
      0xbb, 0xbb, 0xbb, 0xbb, 0xbb, 0xbb, 0xbb, 0xbb, 0xbb, 0x0b}},
};

/* The product of i / (i - member) over the other members i. */
void pl_lagrange(struct pl_scalar *out, pl_member_set set, unsigned member)
{
    const struct pl_scalar zero = pl_scalar_of(0);
    PL_ASSERT(member >= 1 && member <= PL_MEMBERS_MAX && (set & pl_member(member)));
    *out = pl_scalar_of(1);
    PL_EACH_MEMBER(i, set & ~pl_member(member)) {
        const struct pl_scalar x = pl_scalar_of((uint8_t)i);
        const unsigned distance = i > member ? i - member : member - i;
        pl_scalar_mul(out, out, &x);
        pl_scalar_mul(out, out, &inverse[distance - 1]);
        if (i < member)
            pl_scalar_sub(out, &zero, out);
    }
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

static pl_err deal(struct pl_threshold_key *key, struct pl_threshold_share *shares, unsigned k,
                   unsigned n, const struct pl_scalar *secret,
                   const uint8_t entropy[static PL_THRESHOLD_ENTROPY_BYTES])
{
    struct pl_polynomial f PL_CLEANUP(pl_polynomial_wipe) = {0};
    PL_SECRET_SCALAR(stream);
    PL_TRY(pl_threshold_check_size(k, n));
    /* With the secret mixed in, poor entropy does not reveal the key to a single member. */
    pl_scalar_hash(&stream, PL_PARTS(PL_LIT("pleiad deal 1"), PL_ARR(secret->bytes),
                                     pl_span(entropy, PL_THRESHOLD_ENTROPY_BYTES),
                                     pl_span(&(uint8_t){(uint8_t)k}, 1)));
    pl_polynomial_generate(&f, k, secret, PL_ARR(stream.bytes));
    pl_polynomial_commit(key, &f, n);
    for (unsigned i = 1; i <= n; i++) {
        shares[i - 1].member = i;
        pl_polynomial_evaluate(&shares[i - 1].secret, &f, i);
    }
    return PL_OK;
}

pl_err pl_threshold_deal(struct pl_threshold_key *key, struct pl_threshold_share *shares,
                         unsigned k, unsigned n, const uint8_t seed[static PL_ED25519_SEED_BYTES],
                         const uint8_t entropy[static PL_THRESHOLD_ENTROPY_BYTES])
{
    PL_CLEAR_STACK_ON_RETURN;
    PL_SECRET_SCALAR(secret);
    pl_scalar_from_seed(&secret, seed);
    return deal(key, shares, k, n, &secret, entropy);
}

pl_err pl_threshold_deal_x25519(struct pl_threshold_key *key, struct pl_threshold_share *shares,
                                unsigned k, unsigned n,
                                const uint8_t private_key[static PL_SCALAR_BYTES],
                                const uint8_t entropy[static PL_THRESHOLD_ENTROPY_BYTES])
{
    PL_CLEAR_STACK_ON_RETURN;
    PL_SECRET_SCALAR(secret);
    pl_scalar_clamp(&secret, private_key);
    return deal(key, shares, k, n, &secret, entropy);
}
