/* The checks on arriving points and scalars, with this machine's libsodium and with one that has no
 * subgroup check at all. */
#include "ceremony.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

#define ORDER "edd3f55c1a631258d69cf7a2def9de1400000000000000000000000000000010"
#define BASE  "5866666666666666666666666666666666666666666666666666666666666666"

static enum { INSTALLED, NO_SUBGROUP_CHECK, ALWAYS_NEGATES } library;
/* One invalid encoding that the installed check, or the installed multiplication, lets pass. */
static struct pl_span check_accepts, multiplication_accepts;

int __real_crypto_core_ed25519_is_valid_point(const uint8_t *p);
int __wrap_crypto_core_ed25519_is_valid_point(const uint8_t *p);
int __real_crypto_scalarmult_ed25519_noclamp(uint8_t *q, const uint8_t *n, const uint8_t *p);
int __wrap_crypto_scalarmult_ed25519_noclamp(uint8_t *q, const uint8_t *n, const uint8_t *p);

int __wrap_crypto_core_ed25519_is_valid_point(const uint8_t *p)
{
    return library != INSTALLED || pl_span_eq(check_accepts, pl_span(p, PL_POINT_BYTES)) ||
           __real_crypto_core_ed25519_is_valid_point(p);
}

int __wrap_crypto_scalarmult_ed25519_noclamp(uint8_t *q, const uint8_t *n, const uint8_t *p)
{
    struct pl_point product = PL_POINT_IDENTITY;
    if (library == INSTALLED && !pl_span_eq(multiplication_accepts, pl_span(p, PL_POINT_BYTES)))
        return __real_crypto_scalarmult_ed25519_noclamp(q, n, p);
    if (library == ALWAYS_NEGATES)
        return crypto_core_ed25519_sub(q, product.bytes, p);
    for (unsigned bit = 253; bit-- > 0;) {
        pl_point_add(&product, &product, &product);
        if ((n[bit / 8] >> bit % 8 & 1) && crypto_core_ed25519_add(product.bytes, product.bytes, p))
            return -1;
    }
    memcpy(q, &product, sizeof(product));
    return pl_point_is_identity(&product) ? -1 : 0;
}

static void check_points(void)
{
    static const char *const refused[] = {
        "0100000000000000000000000000000000000000000000000000000000000000", /* the identity */
        "0100000000000000000000000000000000000000000000000000000000000080", /* with a sign bit */
        "eeffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f", /* as y = p + 1 */
        "ecffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f", /* order 2 */
        "0000000000000000000000000000000000000000000000000000000000000000", /* order 4 */
        "26e8958fc2b227b045c3f489f2ef98f0d5dfac05d3c63339b13802886d53fc05", /* order 8 */
        "0200000000000000000000000000000000000000000000000000000000000000", /* not on the curve */
        "f0ffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f", /* y = p + 3 */
    };
    struct pl_point p;
    enum pl_point_check check;
    CHECK_OK(pl_edwards_self_test(&check));
    for (size_t i = 0; i < sizeof(refused) / sizeof(*refused); i++) {
        CHECK_ERR(pl_point_read(&p, test_hex(refused[i]).p), GROUP_ELEMENT);
        CHECK_ERR(pl_point_read_checking(&p, test_hex(refused[i]).p, check), GROUP_ELEMENT);
    }
    NEED(CHECK_OK(pl_point_read(&p, test_hex(BASE).p)));
    CHECK_BYTES(PL_ARR(p.bytes), test_hex(BASE));
    add_order_2(p.bytes);
    CHECK_ERR(pl_point_read(&p, p.bytes), GROUP_ELEMENT);
}

TEST(only_canonical_points_of_prime_order_are_read)
{
    enum pl_point_check check;
    check_points();
    CHECK_OK(pl_edwards_self_test(&check));
    printf("# the installed libsodium %s the fix for CVE-2025-69277\n",
           check == PL_POINT_CHECK_OWN ? "lacks" : "has");
}

TEST(the_check_does_not_rely_on_that_of_libsodium)
{
    enum pl_point_check check;
    library = NO_SUBGROUP_CHECK;
    check_points();
    CHECK_OK(pl_edwards_self_test(&check));
    CHECK(check == PL_POINT_CHECK_OWN);
    library = INSTALLED;
}

TEST(the_self_test_fails_when_a_point_of_mixed_order_is_accepted)
{
    enum pl_point_check check;
    library = ALWAYS_NEGATES;
    CHECK_ERR(pl_edwards_self_test(&check), CRYPTO_INIT);
    library = INSTALLED;
}

TEST(one_flaw_in_either_function_of_libsodium_keeps_the_own_check)
{
    static const char *const invalid[] = {
        "9599999999999999999999999999999999999999999999999999999999999999", /* order 2L */
        "26e8958fc2b227b045c3f489f2ef98f0d5dfac05d3c63339b13802886d53fc85", /* order 8 */
        "ecffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff", /* x = -0 */
        "f0ffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f", /* y = p + 3 */
    };
    const struct pl_scalar one = pl_scalar_of(1);
    struct pl_point base, sum;
    enum pl_point_check check;
    pl_point_base(&base, &one);
    for (size_t i = 0; i < 2 * (sizeof(invalid) / sizeof(*invalid)); i++) {
        struct pl_span *flaw = i % 2 ? &check_accepts : &multiplication_accepts;
        *flaw = test_hex(invalid[i / 2]);
        CHECK_OK(pl_edwards_self_test(&check));
        CHECK(check == PL_POINT_CHECK_OWN);
        CHECK_ERR(pl_point_read_sum(&sum, flaw->p, &one, base.bytes, check), GROUP_ELEMENT);
        CHECK_ERR(pl_point_read_sum(&sum, base.bytes, &one, flaw->p, check), GROUP_ELEMENT);
        *flaw = (struct pl_span){0};
    }
}

TEST(only_reduced_scalars_are_read)
{
    struct pl_scalar s;
    uint8_t bytes[PL_SCALAR_BYTES];
    memcpy(bytes, test_hex(ORDER).p, sizeof(bytes));
    CHECK_ERR(pl_scalar_read(&s, bytes), GROUP_ELEMENT);
    bytes[0]--;
    CHECK_OK(pl_scalar_read(&s, bytes));
    CHECK_BYTES(PL_ARR(s.bytes), PL_ARR(bytes));
    bytes[31] |= 0x80;
    CHECK_ERR(pl_scalar_read(&s, bytes), GROUP_ELEMENT);
    CHECK(pl_span_zero(PL_ARR(s.bytes)));
}

TEST(small_factors_give_the_products_of_libsodium)
{
    const struct pl_scalar seven = pl_scalar_of(7);
    struct pl_point p, expected, actual;
    pl_point_base(&p, &seven);
    for (unsigned factor = 0; factor <= UINT8_MAX; factor++) {
        const struct pl_scalar s = pl_scalar_of((uint8_t)factor);
        pl_point_mul(&expected, &s, &p);
        actual = p;
        pl_point_mul_small_vartime(&actual, factor, &actual);
        CHECK(pl_point_eq(&actual, &expected));
    }
}

TEST(arithmetic_passes_through_zero_and_the_identity)
{
    const struct pl_scalar zero = pl_scalar_of(0), two = pl_scalar_of(2);
    struct pl_point p, q;
    pl_point_base(&p, &zero);
    CHECK(pl_point_is_identity(&p));
    pl_point_mul(&p, &two, &p);
    CHECK(pl_point_is_identity(&p));
    pl_point_base(&q, &two);
    pl_point_add(&p, &p, &q);
    CHECK(pl_point_eq(&p, &q));
    pl_point_mul(&p, &zero, &p);
    CHECK(pl_point_is_identity(&p));
}

/* Among so many, some displace each other. */
TEST(kept_products_equal_computed_ones)
{
    struct pl_crypto *c;
    NEED(CHECK_OK(pl_crypto_new(&c)));
    for (unsigned i = 0; i < 512; i++) {
        const struct pl_scalar s = pl_scalar_of((uint8_t)i);
        struct pl_point kept, computed;
        pl_point_base_kept(c, &kept, &s);
        pl_point_base(&computed, &s);
        CHECK(pl_point_eq(&kept, &computed));
    }
    pl_crypto_free(c);
}

TEST_MAIN()
