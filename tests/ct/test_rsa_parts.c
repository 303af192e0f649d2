/* Dealing and using the parts of a threshold RSA key. OpenSSL's exponentiation is trusted, so an
 * exponent is followed only until OpenSSL takes it. */
#include "ct.h"
#include "deployment/threshold/rsa_key.h"

#include <openssl/bn.h>
#include <string.h>

static unsigned secret_numbers;

BIGNUM *__real_BN_bin2bn(const uint8_t *bytes, int n, BIGNUM *out);
BIGNUM *__wrap_BN_bin2bn(const uint8_t *bytes, int n, BIGNUM *out);
BIGNUM *__wrap_BN_bin2bn(const uint8_t *bytes, int n, BIGNUM *out)
{
    uint8_t copy[2 * RSA_BYTES];
    if (n < RSA_BYTES || !ct_is_secret(bytes, RSA_BYTES))
        return __real_BN_bin2bn(bytes, n, out);
    secret_numbers++;
    memcpy(copy, bytes, (size_t)n);
    ct_public(copy, (size_t)n);
    CHECK(copy[0] & 0x80); /* OpenSSL's time depends on the length */
    return __real_BN_bin2bn(copy, n, out);
}

TEST(dealing_accepting_and_signing)
{
    static struct rsa_key key;
    struct pl_rsa_numbers numbers;
    uint8_t signature[RSA_BYTES];
    pl_member_set faulty;
    CT_BEGIN();
    NEED(CHECK_OK(rsa_key_load(&key)) &&
         CHECK(pl_rsa_numbers_read(&numbers, pl_wr_span(&key.whole))));
    /* The first byte of a number decides the length of its DER. */
    ct_secret(numbers.d.p + 1, numbers.d.n - 1);
    ct_secret(numbers.p.p + 1, numbers.p.n - 1);
    ct_secret(numbers.q.p + 1, numbers.q.n - 1);
    ct_secret(key.seeds, sizeof(key.seeds));
    CHECK_OK(rsa_key_deal(&key, 2, 3));
    CHECK_OK(rsa_key_accept(&key, 1));
    CHECK_OK(rsa_key_ask(&key, pl_member(1) | pl_member(2), PL_SCHEME_PSS_SHA256));
    CHECK_OK(rsa_key_combine(signature, &faulty, &key));
    CT_END();
    CHECK(secret_numbers == 3 + 2 + 2 * 2); /* each part, when it was dealt, checked and used */
}

TEST_MAIN()
