#include "model.h"
#include "test.h"

#include <openssl/ec.h>
#include <openssl/obj_mac.h>
#include <stdlib.h>
#include <string.h>

static EC_GROUP *group;
static EC_POINT *left, *right;
static BN_CTX *bn;
static BIGNUM *first, *second;
static const BIGNUM *q;

__attribute__((constructor)) static void set_up(void)
{
    group = EC_GROUP_new_by_curve_name(NID_X9_62_prime256v1);
    q = EC_GROUP_get0_order(group);
    left = EC_POINT_new(group);
    right = EC_POINT_new(group);
    bn = BN_CTX_new();
    first = BN_new();
    second = BN_new();
}

/* ---- Modulo q ------------------------------------------------------------------------------- */

static BIGNUM *load(BIGNUM *out, scalar a) { return BN_bin2bn(a.bytes, sizeof(a.bytes), out); }

static scalar store(const BIGNUM *number)
{
    scalar a;
    CHECK(BN_bn2binpad(number, a.bytes, sizeof(a.bytes)) == sizeof(a.bytes));
    return a;
}

typedef int operation(BIGNUM *out, const BIGNUM *a, const BIGNUM *b, const BIGNUM *m, BN_CTX *ctx);

static scalar apply(operation *op, scalar a, scalar b)
{
    CHECK(op(first, load(first, a), load(second, b), q, bn) == 1);
    return store(first);
}

scalar plus(scalar a, scalar b) { return apply(BN_mod_add, a, b); }
scalar minus(scalar a, scalar b) { return apply(BN_mod_sub, a, b); }
scalar times(scalar a, scalar b) { return apply(BN_mod_mul, a, b); }
scalar over(scalar a, scalar b) { return times(a, apply(BN_mod_exp, b, small(-2))); }

scalar small(int number)
{
    CHECK(BN_set_word(first, (BN_ULONG)abs(number)) == 1);
    return number < 0 ? minus((scalar){{0}}, store(first)) : store(first);
}

scalar any_scalar(void)
{
    static uint64_t drawn;
    scalar a;
    test_fill(a.bytes, sizeof(a.bytes), ++drawn << 32);
    return plus(a, small(0));
}

scalar above_q(unsigned number)
{
    CHECK(BN_copy(first, q) && BN_add_word(first, number) == 1);
    return store(first);
}

scalar lagrange(pl_member_set members, unsigned member)
{
    scalar weight = small(1);
    for (int j = 1; j <= PL_ECDSA_MEMBERS_MAX; j++)
        if (members & ~pl_member(member) & pl_member((unsigned)j))
            weight = times(weight, over(small(j), small(j - (int)member)));
    return weight;
}

/* ---- Points --------------------------------------------------------------------------------- */

static EC_POINT *load_point(EC_POINT *out, point p)
{
    uint8_t encoded[1 + sizeof(p.bytes)] = {POINT_CONVERSION_UNCOMPRESSED};
    memcpy(encoded + 1, p.bytes, sizeof(p.bytes));
    CHECK(EC_POINT_oct2point(group, out, encoded, sizeof(encoded), bn) == 1);
    return out;
}

static point store_point(const EC_POINT *in)
{
    point p;
    uint8_t encoded[1 + sizeof(p.bytes)] = {0};
    CHECK(EC_POINT_point2oct(group, in, POINT_CONVERSION_UNCOMPRESSED, encoded, sizeof(encoded),
                             bn) == sizeof(encoded));
    memcpy(p.bytes, encoded + 1, sizeof(p.bytes));
    return p;
}

point base(scalar a)
{
    CHECK(EC_POINT_mul(group, left, load(first, a), NULL, NULL, bn) == 1);
    return store_point(left);
}

point multiple(scalar a, point p)
{
    CHECK(EC_POINT_mul(group, left, NULL, load_point(right, p), load(first, a), bn) == 1);
    return store_point(left);
}

point sum_of(point a, point b)
{
    CHECK(EC_POINT_add(group, left, load_point(left, a), load_point(right, b), bn) == 1);
    return store_point(left);
}

scalar x_of(point p)
{
    scalar x;
    memcpy(x.bytes, p.bytes, sizeof(x.bytes));
    return plus(x, small(0));
}

bool point_with_x(point *out, scalar x)
{
    if (EC_POINT_set_compressed_coordinates(group, left, load(first, x), 0, bn) != 1)
        return false;
    *out = store_point(left);
    return true;
}

bool same_point(point a, point b) { return memcmp(a.bytes, b.bytes, sizeof(a.bytes)) == 0; }

/* ---- What follows from one member's secret -------------------------------------------------- */

scalar share_of(const struct pl_ecdsa_member *m)
{
    scalar x;
    memcpy(x.bytes, pl_span_sub(m->secret, 0, sizeof(x.bytes)).p, sizeof(x.bytes));
    return x;
}

struct pl_span pair_key(const struct pl_ecdsa_member *m, unsigned other)
{
    const size_t place = other < m->number ? other : other - 1;
    return pl_span_sub(m->secret, place * PL_ECDSA_PAIR_KEY_BYTES, PL_ECDSA_PAIR_KEY_BYTES);
}

void session_of(uint8_t out[static PL_SHA256_BYTES], const struct pl_ecdsa_member *m,
                const struct pl_ecdsa_request *request)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(512);
    pl_wr_str(&w, "pleiad ecdsa session 1");
    pl_wr_bytes(&w, pl_span(m->origin, PL_SHA256_BYTES));
    pl_wr_be32(&w, m->version);
    pl_wr_bytes(&w, m->points);
    pl_wr_bytes(&w, PL_ARR(request->digest));
    for (unsigned l = 1; l <= PL_ECDSA_MEMBERS_MAX; l++)
        if (request->signers & pl_member(l))
            pl_wr_u8(&w, (uint8_t)l);
    pl_wr_bytes(&w, PL_ARR(request->salt));
    CHECK_OK(pl_sha256_one(NULL, out, pl_wr_span(&w)));
}

/* The counter is not 0 for one piece in four billion. */
scalar piece_of(const struct pl_ecdsa_member *m, const struct pl_ecdsa_request *request,
                unsigned lacking, enum purpose purpose)
{
    const pl_member_set third = request->signers & ~pl_member(m->number) & ~pl_member(lacking);
    const uint8_t tail[] = {(uint8_t)purpose, 0};
    uint8_t session[PL_SHA256_BYTES];
    const struct pl_span parts[] = {PL_LIT("pleiad ecdsa piece 1"), PL_ARR(session), PL_ARR(tail)};
    scalar piece;
    session_of(session, m, request);
    CHECK_OK(
        pl_hmac(NULL, piece.bytes, pair_key(m, (unsigned)__builtin_ffs((int)third)), parts, 3));
    return piece;
}

scalar known_sum(const struct pl_ecdsa_member *m, const struct pl_ecdsa_request *request,
                 enum purpose purpose, int x)
{
    scalar sum = small(0);
    for (unsigned l = 1; l <= PL_ECDSA_MEMBERS_MAX; l++)
        if (l != m->number && (request->signers & pl_member(l)))
            sum = plus(sum, times(small((int)l - x), piece_of(m, request, l, purpose)));
    return sum;
}

void tag_for(uint8_t out[static PL_ECDSA_TAG_BYTES], const struct pl_ecdsa_member *m,
             const struct pl_ecdsa_request *request, unsigned to, point p)
{
    const uint8_t direction[] = {(uint8_t)m->number, (uint8_t)to};
    uint8_t session[PL_SHA256_BYTES];
    const struct pl_span parts[] = {PL_LIT("pleiad ecdsa tag 1"), PL_ARR(session),
                                    PL_ARR(direction), PL_ARR(p.bytes)};
    session_of(session, m, request);
    CHECK_OK(pl_hmac(NULL, out, pair_key(m, to), parts, 4));
}
