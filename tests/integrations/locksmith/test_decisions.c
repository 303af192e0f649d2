/* Whose shards the locksmith takes, and for how long. A signature is valid for the second key of
 * each holder whose user id it contains. */
#include "fuzz/fuzz.h"
#include "test.h"

#include "integrations/locksmith/locksmithd/session.c" // NOLINT(bugprone-suspicious-include)

enum { NOW_S = 1000000 };

static int64_t signed_s;

FUZZ_DOUBLE(pl_err, pl_clock_wall, (int64_t *out_s))
{
    *out_s = NOW_S;
    return PL_OK;
}

FUZZ_DOUBLE(pl_err, pl_pgp_dearmor, (struct pl_wr * out, struct pl_span text))
{
    *out = pl_wr_heap(text.n);
    pl_wr_bytes(out, text);
    return pl_wr_end(out);
}

FUZZ_DOUBLE(pl_err, pl_pgp_issuer, (struct pl_pgp_issuer * out, struct pl_span signature))
{
    (void)signature;
    *out = (struct pl_pgp_issuer){.created_s = signed_s, .key_id = "00"};
    return PL_OK;
}

FUZZ_DOUBLE(pl_err, pl_pgp_verify_detached,
            (const struct pl_pgp_cert *cert, size_t i, struct pl_span data,
             struct pl_span signature))
{
    (void)data;
    return i == 1 && memchr(signature.p, *cert->user_id, signature.n) ? PL_OK : PL_FAIL(SIGNATURE);
}

pl_err keys_derive(struct locksmith *l, const uint8_t root[static PL_LS_ROOT_BYTES])
{
    (void)l, (void)root;
    return PL_FAIL(BUG);
}

static struct pl_ls_holder holder[3];
static struct pl_ls_bundle bundle = {.holders = {3, {holder, holder + 1, holder + 2}}};
static struct pl_pgp_key *const primary = &holder[1].cert.key[0], *const signing =
                                                                      &holder[1].cert.key[1];

static void reset(void)
{
    signed_s = NOW_S;
    for (size_t i = 0; i < 3; i++) {
        holder[i] = (struct pl_ls_holder){.cert = {.keys = 3, .user_id = {(char)('a' + i)}}};
        for (size_t k = 0; k < 3; k++)
            holder[i].cert.key[k] = (struct pl_pgp_key){.grip = {(char)('a' + 3 * i + k)},
                                                        .signs = k == 1,
                                                        .encrypts = k == 2,
                                                        .valid_until_s = NOW_S + 1};
    }
}

static pl_err identify(const char *signature)
{
    size_t index = 0;
    return pl_ls_holders_identify(&index, &bundle.holders, PL_LIT("a"), pl_span_str(signature),
                                  NOW_S);
}

static pl_err qualify(size_t threshold)
{
    return pl_ls_holders_qualify(&bundle.holders, threshold, NOW_S);
}

TEST(a_shard_needs_a_recent_signature_of_exactly_one_holder)
{
    reset();
    CHECK_ERR(identify("d"), HOLDER_UNKNOWN);
    CHECK_ERR(identify("ac"), HOLDER_SIGNATURE);
    for (int64_t sign = -1; sign <= 1; sign += 2) {
        signed_s = NOW_S + sign * 300;
        CHECK_OK(identify("b"));
        signed_s += sign;
        CHECK_ERR(identify("b"), HOLDER_SIGNATURE);
    }
    signing->signs = false;
    CHECK_ERR(identify("b"), HOLDER_UNKNOWN);
}

TEST(a_revocation_always_counts_and_an_expiry_without_a_passkey)
{
    for (struct pl_pgp_key *key = primary; key <= signing; key++) {
        reset();
        key->valid_until_s = NOW_S;
        CHECK_ERR(identify("b"), HOLDER_SIGNATURE);
        CHECK_ERR(qualify(2), HOLDER_CERT);
        holder[1].has_passkey = true;
        CHECK_OK(identify("b"));
        key->revoked = true;
        CHECK_ERR(identify("b"), HOLDER_SIGNATURE);
        CHECK_ERR(qualify(2), HOLDER_CERT);
    }
}

TEST(a_quorum_needs_distinct_holders_who_can_decrypt)
{
    reset();
    CHECK_OK(qualify(3));
    CHECK_ERR(qualify(0), QUORUM_PARAMETERS);
    CHECK_ERR(qualify(4), QUORUM_PARAMETERS);
    holder[2].cert.key[2].revoked = true;
    CHECK_ERR(qualify(2), HOLDER_CERT);
    reset();
    holder[2].cert.key[2].grip[0] = signing->grip[0];
    CHECK_ERR(qualify(2), HOLDER_CERT);
}

TEST(a_rotation_is_approved_for_its_threshold_and_all_its_holders)
{
    uint8_t digest[3][32], certificate[1];
    reset();
    CHECK_OK(pl_ls_holders_digest(digest[0], &bundle.holders, 2));
    CHECK_OK(pl_ls_holders_digest(digest[1], &bundle.holders, 3));
    holder[2].bytes = pl_wr_fixed(certificate, sizeof(certificate));
    pl_wr_u8(&holder[2].bytes, 1);
    CHECK_OK(pl_ls_holders_digest(digest[2], &bundle.holders, 2));
    CHECK(memcmp(digest[0], digest[1], 32) != 0 && memcmp(digest[0], digest[2], 32) != 0);
}

TEST(the_approval_of_a_rotation_lasts_a_day)
{
    static struct locksmith l = {.rotation.bundle = &bundle};
    size_t remaining = 0;
    for (uint8_t i = 0; i < 2; i++) {
        const struct pl_ls_submission approval = {
            {{(uint8_t)(i + 1), 7}}, 3, {1}, NOW_S - 86400 - i};
        CHECK_OK(pl_ls_collector_add(&remaining, &l.rotation, i, &approval));
    }
    session_expire(&l);
    CHECK(l.rotation.state[0] == PL_LS_RECEIVED && l.rotation.state[1] == PL_LS_MISSING);
    CHECK(pl_span_zero(PL_ARR(l.rotation.slot[1].share.bytes)));
}

TEST_MAIN()
