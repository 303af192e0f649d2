#include "crypto/modular.h"
#include "rsa_key.h"
#include "test.h"

#include <string.h>

static struct rsa_key key;
static uint8_t signature[RSA_BYTES];
static pl_member_set faulty;

static void free_rsa(struct pl_rsa **rsa) { pl_rsa_free(*rsa); }

/* Succeeds only if OpenSSL verifies the result. */
static pl_err combine(enum pl_scheme scheme)
{
    struct pl_rsa *rsa PL_CLEANUP(free_rsa) = NULL;
    const struct pl_scheme_row *row = pl_scheme_row(scheme);
    uint8_t digest[PL_SHA512_BYTES];
    PL_TRY(rsa_key_combine(signature, &faulty, &key));
    PL_TRY(pl_rsa_new(&rsa, PL_LIT(""), PL_LIT(""), pl_wr_span(&key.whole)));
    PL_TRY(pl_sha2(key.c, digest, row->digest_n, PL_LIT("message")));
    return pl_rsa_verify(key.c, rsa, signature, pl_span(digest, row->digest_n),
                         row->padding == PL_PADDING_PSS);
}

TEST(openssl_verifies_every_scheme)
{
    NEED(CHECK_OK(rsa_key_deal(&key, 2, 3)));
    for (enum pl_scheme s = PL_SCHEME_PKCS1_SHA256; s <= PL_SCHEME_PSS_SHA512; s++) {
        CHECK_OK(rsa_key_ask(&key, 0x5, s));
        CHECK_OK(combine(s));
    }
    CHECK_ERR(rsa_key_ask(&key, 0x5, PL_SCHEME_OAEP_SHA256), SIGN_SCHEME);
}

TEST(a_salt_must_fit_the_modulus_and_the_scheme)
{
    const uint8_t operation[PL_RSA_OPERATION_BYTES] = {0};
    struct pl_sign_input in = {PL_LIT("message"), .scheme = PL_SCHEME_PSS_SHA256,
                               .has_salt_length = true, .salt_length = 222};
    NEED(CHECK_OK(rsa_key_deal(&key, 2, 3)));
    CHECK_OK(pl_rsa_encode_input(key.c, key.encoded, key.shape.row, &in, operation));
    in.salt_length++;
    CHECK_ERR(pl_rsa_encode_input(key.c, key.encoded, key.shape.row, &in, operation), SIGN_SCHEME);
    in.scheme = PL_SCHEME_PKCS1_SHA256;
    in.salt_length = 0;
    CHECK_ERR(pl_rsa_encode_input(key.c, key.encoded, key.shape.row, &in, operation), SIGN_SCHEME);
}

/* Stored keys depend on the parts, and members of different builds on the salt. Python's integers
 * and hashlib gave these digests, from the definitions in threshold/rsa.h. */
TEST(known_answers)
{
    uint8_t digest[PL_SHA256_BYTES];
    char hex[2 * sizeof(digest) + 1];
    NEED(CHECK_OK(rsa_key_deal(&key, 2, 3)) &&
         CHECK_OK(rsa_key_ask(&key, 1, PL_SCHEME_PSS_SHA256)));
    CHECK_OK(pl_sha256_one(key.c, digest, pl_wr_span(&key.announcement)));
    pl_hex(hex, PL_ARR(digest));
    CHECK(strcmp(hex, "ad2ac2aa908c25525b82551c9d09c762e1b0aa268c4b1ac19720e78358c54cb9") == 0);
    CHECK_OK(pl_sha256_one(key.c, digest, key.answers[0]));
    pl_hex(hex, PL_ARR(digest));
    CHECK(strcmp(hex, "2e5a26d58d5d14a91c4daf8d87d84ff5c878bd5544488aec2c814c23264156c8") == 0);
}

TEST(any_k_members_sign_and_fewer_do_not)
{
    static const unsigned sizes[][2] = {{2, 4}, {3, 5}};
    for (size_t s = 0; s < sizeof(sizes) / sizeof(*sizes); s++) {
        const unsigned k = sizes[s][0], n = sizes[s][1];
        NEED(CHECK_OK(rsa_key_deal(&key, k, n)) && CHECK_OK(rsa_key_accept(&key, n)));
        CHECK_OK(rsa_key_ask(&key, pl_members_all(n), PL_SCHEME_PSS_SHA256));
        for (pl_member_set set = 0; set <= pl_members_all(n); set++) {
            for (unsigned m = 0; m < n; m++)
                key.answers[m].n = set & pl_member(m + 1) ? key.powers[m].n : 0;
            if (pl_members_count(set) < k)
                CHECK_ERR(combine(PL_SCHEME_PSS_SHA256), THRESHOLD_FEW);
            else
                CHECK(CHECK_OK(combine(PL_SCHEME_PSS_SHA256)) && faulty == 0);
        }
    }
}

/* With all three members, the faulty one is named. With one other, there is no result. */
static void check_faulty(unsigned m)
{
    struct pl_span *other = &key.answers[(m + 1) % 3], before = *other;
    CHECK(CHECK_OK(combine(PL_SCHEME_PKCS1_SHA256)) && faulty == pl_member(m + 1));
    other->n = 0;
    CHECK(CHECK_ERR(combine(PL_SCHEME_PKCS1_SHA256), THRESHOLD_PART) && faulty == 0);
    *other = before;
}

TEST(a_wrong_power_gives_no_wrong_signature)
{
    NEED(CHECK_OK(rsa_key_deal(&key, 2, 3)) && CHECK_OK(rsa_key_ask(&key, 7, PL_SCHEME_DEFAULT)));
    for (unsigned m = 0; m < 3; m++) {
        for (size_t at = RSA_BYTES - 1; at < key.powers[m].n; at += RSA_BYTES) {
            key.powers[m].p[at] ^= 1;
            check_faulty(m);
            key.powers[m].p[at] ^= 1;
        }
        key.answers[m].n--;
        check_faulty(m);
        key.answers[m].n++;
    }
}

TEST(errors_that_cancel_accuse_no_honest_member)
{
    uint8_t two[RSA_BYTES] = {[RSA_BYTES - 1] = 2}, half[RSA_BYTES];
    NEED(CHECK_OK(rsa_key_deal(&key, 2, 3)));
    const struct pl_span n = pl_span(key.announcement.p, RSA_BYTES);
    CHECK_OK(pl_mod_invert_vartime(half, two, n));
    for (unsigned m = 0; m < 3; m++) {
        NEED(CHECK_OK(rsa_key_ask(&key, 7, PL_SCHEME_DEFAULT)));
        uint8_t *first = key.powers[m].p, *second = first + RSA_BYTES;
        CHECK_OK(pl_mod_multiply_vartime(first, first, two, n));
        CHECK_OK(pl_mod_multiply_vartime(second, second, half, n));
        check_faulty(m);
    }
}

TEST(a_member_refuses_a_changed_dealing)
{
    uint8_t swapped[RSA_BYTES];
    NEED(CHECK_OK(rsa_key_deal(&key, 2, 3)) && CHECK_OK(rsa_key_accept(&key, 1)));
    for (size_t at = 0; at < key.announcement.n; at += 32) { /* once or more in each field */
        key.announcement.p[at] ^= 0x80;
        CHECK_ERR(rsa_key_accept(&key, 1), DKG_DEALING);
        key.announcement.p[at] ^= 0x80;
    }
    key.dealer[0] ^= 1;
    CHECK_ERR(rsa_key_accept(&key, 1), DKG_DEALING);
    key.dealer[0] ^= 1;
    key.held[1].p[0] ^= 1;
    CHECK_ERR(rsa_key_accept(&key, 2), DKG_SHARE);
    key.held[2].n--;
    CHECK_ERR(rsa_key_accept(&key, 3), DKG_SHARE);

    uint8_t *last = key.announcement.p + key.announcement.n - RSA_BYTES; /* the product stays */
    memcpy(swapped, last, RSA_BYTES);
    memcpy(last, last - RSA_BYTES, RSA_BYTES);
    memcpy(last - RSA_BYTES, swapped, RSA_BYTES);
    CHECK_ERR(rsa_key_accept(&key, 1), DKG_SHARE);
}

TEST(a_key_with_a_wrong_exponent_is_not_dealt)
{
    struct pl_rsa_numbers numbers;
    NEED(CHECK_OK(rsa_key_load(&key)) &&
         CHECK(pl_rsa_numbers_read(&numbers, pl_wr_span(&key.whole))));
    uint8_t *inside_d = key.whole.p + (numbers.d.p - key.whole.p) + 9;
    *inside_d ^= 1;
    CHECK_ERR(rsa_key_deal(&key, 2, 3), KEY_VALUE);
    *inside_d ^= 1;
}

TEST_MAIN()
