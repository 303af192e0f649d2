/* RSA keys. */
#include "relay.h"
#include "deployment/threshold/rsa_key.h"

#define ITEM "{\"data\":\"bQ\",\"operation\":\"AAAAAAAAAAAAAAAAAAAAAA\"}"

static struct rsa_key key;
static const struct pl_api_use request = {
    .has_data = true, .data = {(const uint8_t *)"message", 7}, .has_operation = true};

/* `members` has the vault for each number. */
static pl_err sign_at(const char *members)
{
    uint8_t signature[RSA_BYTES];
    struct pl_api_used got = {0};
    pl_member_set faulty;
    PL_TRY(rsa_key_ask(&key, 0, PL_SCHEME_DEFAULT));
    for (size_t m = 0; members[m]; m++) {
        if (members[m] == '-')
            continue;
        PL_TRY(post((unsigned)(members[m] - '0'), "/sign", text_of(PL_API_use, &request)));
        answer_of((unsigned)(members[m] - '0'), PL_API_used, &got);
        key.answers[m] = got.data;
    }
    return rsa_key_combine(signature, &faulty, &key);
}

static void start_with_import(void)
{
    struct relay r;
    start();
    CHECK_OK(rsa_key_deal(&key, 2, 3));
    deal_imported_rsa(&r, &key, "012");
    CHECK_OK(run(&r, CERTIFY, COMMIT));
}

TEST(an_rsa_member_only_signs_what_it_has_encoded)
{
    const uint8_t zeros[4 * PL_SHA256_BYTES] = {0};
    struct pl_api_use use = request;
    start_with_import();
    CHECK_OK(sign_at("-12"));
    use.has_round = true;
    for (use.round = 1; use.round <= 2; use.round++)
        CHECK_ERR(post(1, "/sign", text_of(PL_API_use, &use)), USE_MEMBER);
    use = request;
    use.has_scheme = true;
    use.scheme = (enum pl_api_scheme)PL_SCHEME_OAEP_SHA256;
    CHECK_ERR(post(1, "/sign", text_of(PL_API_use, &use)), SIGN_SCHEME);
    use = (struct pl_api_use){.has_operation = true, .has_digest = true, .digest = {zeros, 33}};
    CHECK_ERR(post(1, "/sign", text_of(PL_API_use, &use)), DIGEST_SIZE);
    CHECK_ERR(post(1, "/sign", "{\"data\":\"bQ\"}"), KEY_THRESHOLD);
    CHECK_ERR(post(1, "/unwrap", "{\"data\":\"bQ\"}"), KEY_THRESHOLD);
    use.has_parts = use.has_version = true;
    use.parts = PL_ARR(zeros);
    use.version = 1;
    CHECK_ERR(post(1, "/unwrap", text_of(PL_API_use, &use)), KEY_THRESHOLD);
    use.has_digest = use.has_version = false;
    CHECK_ERR(post(1, "/wrap", text_of(PL_API_use, &use)), KEY_THRESHOLD);
    CHECK_OK(post(1, "/batch/sign", "{\"items\":[" ITEM "]}"));
    CHECK_ERR(post(1, "/batch/sign", "{\"items\":[" ITEM "," ITEM "]}"), BATCH_SLOW);
    stop();
}

TEST(a_share_is_no_rsa_part)
{
    start_with_key("ed25519");
    CHECK_ERR(post(1, "/sign", ITEM), JSON_MISSING);
    stop();
}

TEST(rsa_parts_move_like_subkeys)
{
    struct relay r;
    start_with_import();
    plan_reshare(&r, 2, "012", "0123");
    CHECK_ERR(step(&r, OPEN, 1), SUBKEY_RESHARE);
    plan_reshare(&r, 2, "012", "312");
    r.m.type = "aes256_gcm";
    CHECK_ERR(step(&r, OPEN, 1), CEREMONY_TERMS);
    plan_reshare(&r, 2, "012", "312");
    CHECK_OK(run_all(&r));
    restart(3, vault[3].entries);
    CHECK_OK(sign_at("3-2"));
    CHECK_ERR(sign_at("0-2"), NOT_A_MEMBER);
    plan_reshare(&r, 2, "312", "310");
    CHECK_ERR(step(&r, OPEN, 1), SUBKEY_MACHINE);
    stop();
}

TEST(an_rsa_import_is_the_one_in_the_terms)
{
    struct pl_wr other PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_BODY_BYTES);
    struct relay r;
    start();
    key.dealer[0] = 1; /* as if a vault had generated it */
    CHECK_OK(rsa_key_deal(&key, 2, 3));
    deal_imported_rsa(&r, &key, "012");
    CHECK_ERR(step(&r, CERTIFY, 1), DKG_DEALING);

    key.dealer[0] = 0; /* a valid dealing, to which those terms do not commit */
    CHECK_OK(rsa_key_deal(&key, 2, 3));
    const struct pl_span sent = r.data[DEAL][1];
    pl_wr_bytes(&other, pl_wr_span(&key.announcement));
    pl_wr_bytes(&other, pl_span_sub(sent, other.n, sent.n - other.n));
    r.data[DEAL][1] = pl_wr_span(&other);
    CHECK_ERR(step(&r, CERTIFY, 1), DKG_DEALING);
    stop();
}

TEST(a_wrong_rsa_dealing_names_its_dealer)
{
    struct relay r;
    start();
    plan_key(&r, "rsa2048", 2, "012");
    CHECK_OK(run(&r, OPEN, DEAL));
    struct pl_wr dealing PL_CLEANUP(pl_wr_free) = unsigned_copy(&r, DEAL);
    const size_t in_remainder = (size_t)2 * RSA_BYTES;
    dealing.p[in_remainder] ^= 1;
    forge(&r, DEAL, BROKEN, pl_wr_span(&dealing));
    CHECK(CHECK_ERR(step(&r, CERTIFY, 1), DKG_DEALING) && blames(1, BROKEN));
    dealing.p[in_remainder] ^= 1;
    forge(&r, DEAL, BROKEN, pl_span(dealing.p, dealing.n - 1));
    CHECK(CHECK_ERR(step(&r, CERTIFY, 1), DKG_DEALING) && blames(1, BROKEN));
    forge(&r, DEAL, BROKEN, pl_wr_span(&dealing));
    CHECK_OK(run(&r, CERTIFY, COMMIT));
    CHECK(stored_secret(BROKEN).n == (size_t)2 * PL_SUBKEY_SEED_BYTES); /* of three parts */
    stop();
}
