/* Encryption keys. */
#include "relay.h"

#include <string.h>

#define PLAINTEXT PL_LIT("pay 100")

struct blob {
    struct pl_blob_job job;
    uint8_t bytes[512];
    size_t n;
    pl_member_set faulty;
};

static unsigned number_of(unsigned v)
{
    struct pl_api_key key = {0};
    CHECK_OK(world_call(&vault[v], &owner, "GET", key_path(""), NULL, NULL));
    answer_of(v, PL_API_key, &key); /* a client that does not ask would refuse the new members */
    CHECK(!key.has_member && !key.has_members && !key.has_membership && !key.has_threshold &&
          !key.has_voted);
    CHECK_OK(world_call(&vault[v], &owner, "GET", key_path("?copies"), NULL, NULL));
    answer_of(v, PL_API_key, &key);
    return (unsigned)key.member;
}

/* The client's part of a wrap. The same seed gives the same data key. */
static void encrypt(struct blob *b, struct pl_span plaintext, uint64_t seed)
{
    uint8_t entropy[PL_THRESHOLD_ENTROPY_BYTES];
    *b = (struct blob){.job.binding = {.version = 1, .context = PL_LIT("orders")}};
    test_fill(entropy, sizeof(entropy), seed);
    CHECK_OK(pl_subkey_layout(&b->job.layout, 2, 4));
    CHECK_OK(pl_blob_wrap_start(vault->c, &b->job, b->bytes, plaintext, entropy));
    b->n = pl_blob_overhead(&b->job.layout) + plaintext.n;
}

/* A request with the parts that member `number` holds. */
static struct pl_api_use request(const struct pl_blob_job *job, bool wraps, unsigned number)
{
    struct pl_wr parts PL_CLEANUP(pl_wr_free) = pl_wr_heap(1024);
    uint8_t digest[PL_SHA256_BYTES];
    pl_wr_bytes(&parts, PL_ARR(job->binding.commitment));
    pl_wr_bytes(&parts, PL_ARR(job->binding.digest));
    CHECK_OK(pl_sha256_one(vault->c, digest, pl_wr_span(&parts)));
    (wraps ? pl_blob_wrap_request : pl_blob_unwrap_request)(&parts, job, number);
    return (struct pl_api_use){.has_context = true,
                               .context = job->binding.context,
                               .has_digest = !wraps,
                               .digest = kept(PL_ARR(digest)),
                               .has_operation = true,
                               .has_parts = true,
                               .parts = kept(pl_wr_span(&parts)),
                               .has_version = !wraps,
                               .version = job->binding.version};
}

static pl_err send_parts(unsigned v, const char *tail, struct pl_api_use use)
{
    return post(v, tail, text_of(PL_API_use, &use));
}

static pl_err ask(struct pl_span *answers, const struct blob *b, bool wraps, const char *vaults)
{
    struct pl_api_used got;
    EACH_VAULT(v, vaults)
    {
        const unsigned number = number_of(v);
        PL_REQUIRE(number, NOT_A_MEMBER);
        PL_TRY(send_parts(v, wraps ? "/wrap" : "/unwrap", request(&b->job, wraps, number)));
        answer_of(v, PL_API_used, &got);
        answers[number - 1] = got.data;
    }
    return PL_OK;
}

static pl_err wrap(struct blob *b, const char *vaults)
{
    struct pl_span answers[PL_MEMBERS_MAX] = {{0}};
    PL_TRY(ask(answers, b, true, vaults));
    return pl_blob_wrap_finish(b->bytes, &b->faulty, &b->job, answers);
}

/* As an honest reader does it. */
static pl_err unwrap(struct blob *b, const char *vaults)
{
    struct pl_span answers[PL_MEMBERS_MAX] = {{0}};
    uint8_t plaintext[sizeof(b->bytes)];
    PL_TRY(pl_blob_unwrap_start(vault->c, &b->job, pl_span(b->bytes, b->n)));
    PL_TRY(ask(answers, b, false, vaults));
    PL_TRY(pl_blob_unwrap_finish(vault->c, plaintext, &b->faulty, &b->job, answers));
    CHECK_BYTES(pl_span(plaintext, PLAINTEXT.n), PLAINTEXT);
    return PL_OK;
}

static void start_with_blob(struct blob *b)
{
    start_with_key("aes256_gcm");
    encrypt(b, PLAINTEXT, 1);
    CHECK_OK(wrap(b, "123"));
}

static bool holds_seed(unsigned v, const uint8_t *seed)
{
    const struct pl_span seeds = stored_secret(v);
    return memmem(seeds.p, seeds.n, seed, 32) != NULL;
}

/* Of the subkeys of vault 1, how many vault v lacks. */
static unsigned lacks(unsigned v)
{
    const struct pl_span seeds = stored_secret(1);
    unsigned missing = 0;
    for (size_t at = 0; at < seeds.n; at += 32)
        missing += !holds_seed(v, seeds.p + at);
    return missing;
}

/* ---- Blobs ---------------------------------------------------------------------------------- */

TEST(one_member_neither_decrypts_nor_opens_the_parts_of_another)
{
    struct blob b;
    start_with_blob(&b);
    CHECK(lacks(BROKEN) == 1);
    CHECK_ERR(unwrap(&b, "0"), THRESHOLD_FEW);
    CHECK_ERR(send_parts(BROKEN, "/unwrap", request(&b.job, false, 2)), BLOB_CONTEXT);
    CHECK_ERR(send_parts(1, "/unwrap", request(&b.job, false, 1)), BLOB_CONTEXT);

    struct pl_wr all PL_CLEANUP(pl_wr_free) = pl_wr_heap(1024);
    struct pl_api_use use = request(&b.job, false, 2);
    pl_wr_bytes(&all, use.parts);
    pl_wr_bytes(&all, pl_span_sub(b.job.wrapped, PL_WRAPPED_PART_BYTES, PL_WRAPPED_PART_BYTES));
    use.parts = pl_wr_span(&all);
    CHECK_ERR(send_parts(1, "/unwrap", use), TRAILING);
    CHECK_OK(unwrap(&b, "01"));
    stop();
}

TEST(the_right_to_unwrap_forges_no_blob)
{
    struct blob b, forged;
    struct pl_span answers[PL_MEMBERS_MAX] = {{0}};
    start_with_blob(&b);
    caller = &manager;
    CHECK_OK(unwrap(&b, "01")); /* the reader now knows the data key */
    encrypt(&forged, PL_LIT("pay 999"), 1);
    CHECK_ERR(wrap(&forged, "1"), DENIED);
    uint8_t *wrapped = forged.bytes + (forged.job.wrapped.p - forged.bytes);
    memcpy(wrapped, b.job.wrapped.p, b.job.wrapped.n);
    CHECK_ERR(unwrap(&forged, "12"), BLOB_CONTEXT);

    /* The broken vault wraps all parts but the first, whose subkey it lacks. */
    caller = &owner;
    NEED(CHECK_OK(ask(answers, &forged, true, "0")) && answers[0].p);
    memcpy(wrapped + PL_WRAPPED_PART_BYTES, answers[0].p, answers[0].n);
    CHECK_ERR(unwrap(&forged, "0"), THRESHOLD_FEW);
    EACH_VAULT(v, "123")
    CHECK_ERR(send_parts(v, "/unwrap", request(&forged.job, false, v + 1)), BLOB_CONTEXT);
    stop();
}

TEST(a_part_opens_only_with_its_key_version_context_and_digests)
{
    struct blob b;
    struct relay r;
    start_with_blob(&b);
    plan_rotation(&r, 2, "0123");
    CHECK_OK(run_all(&r));
    struct pl_blob_job altered[4] = {b.job, b.job, b.job, b.job};
    altered[0].binding.version = 2;
    altered[1].binding.context = PL_LIT("refunds");
    altered[2].binding.commitment[0] ^= 1;
    altered[3].binding.digest[0] ^= 1;
    for (size_t i = 0; i < 4; i++)
        CHECK_ERR(send_parts(1, "/unwrap", request(&altered[i], false, 2)), BLOB_CONTEXT);

    /* `digest` is what an approval covers and the log records. */
    struct pl_api_use use = request(&b.job, false, 2);
    use.digest = request(&altered[3], false, 2).digest;
    CHECK_ERR(send_parts(1, "/unwrap", use), BLOB_CONTEXT);
    CHECK_OK(unwrap(&b, "12"));
    plan_key(&r, "aes256_gcm", 2, "0123");
    CHECK_OK(run_all(&r));
    CHECK_ERR(unwrap(&b, "12"), BLOB_CONTEXT);
    stop();
}

TEST(a_wrong_part_is_never_acknowledged)
{
    struct blob b;
    start_with_key("aes256_gcm");
    corrupt_broken_vault();
    encrypt(&b, PLAINTEXT, 1);
    CHECK_ERR(wrap(&b, "01"), THRESHOLD_FEW);
    CHECK_ERR(wrap(&b, "012"), THRESHOLD_FEW);
    CHECK_OK(wrap(&b, "0123"));
    CHECK(b.faulty == pl_member(1));
    CHECK_OK(unwrap(&b, "23"));
    corrupt_broken_vault();
    CHECK_OK(wrap(&b, "012"));
    stop();
}

/* ---- Ceremonies ----------------------------------------------------------------------------- */

TEST(a_generated_subkey_must_have_the_hash_that_all_members_sign)
{
    struct relay r, other;
    start();
    plan_key(&r, "aes256_gcm", 2, "0123");
    CHECK_OK(run(&r, OPEN, DEAL));
    struct pl_wr dealing PL_CLEANUP(pl_wr_free) = unsigned_copy(&r, DEAL);
    other = r;
    dealing.p[0] ^= 1; /* the hash of the subkey that vault 3 does not hold */
    forge(&other, DEAL, BROKEN, pl_wr_span(&dealing));
    CHECK_ERR(step(&other, CERTIFY, 1), DKG_SHARE);
    CHECK(blames(1, BROKEN));
    CHECK_OK(step(&other, CERTIFY, 3));
    CHECK_OK(steps(&r, CERTIFY, "012"));
    r.data[CERTIFY][3] = other.data[CERTIFY][3];
    CHECK_ERR(step(&r, COMMIT, 1), CEREMONY_SIGNATURE);
    stop();
}

TEST(a_receiver_checks_its_subkeys_against_the_list_of_the_members)
{
    struct blob b;
    struct relay r, altered;
    start_with_blob(&b);
    corrupt_broken_vault();
    plan_reshare(&r, 2, "0-23", "0423");
    CHECK_OK(run(&r, OPEN, DEAL));
    CHECK_ERR(step(&r, CERTIFY, 4), DKG_SHARE);
    CHECK(blames(4, BROKEN));

    struct pl_wr list PL_CLEANUP(pl_wr_free) = pl_wr_heap(4096);
    pl_wr_bytes(&list, r.membership);
    list.p[list.n - 1] ^= 1;
    altered = r;
    altered.membership = pl_wr_span(&list);
    CHECK_ERR(step(&altered, CERTIFY, 4), CEREMONY_STATE);
    CHECK_OK(pl_sha256_one(vault->c, altered.m.previous, altered.membership));
    CHECK_ERR(step(&altered, OPEN, 2), CEREMONY_STATE);

    corrupt_broken_vault();
    CHECK_OK(run_all(&r));
    CHECK_OK(unwrap(&b, "04"));
    stop();
}

TEST(an_encryption_key_keeps_its_threshold_and_numbers)
{
    struct relay r;
    start_with_key("aes256_gcm");
    plan_reshare(&r, 3, "0123", "0123");
    CHECK_ERR(step(&r, OPEN, 1), SUBKEY_RESHARE);
    plan_reshare(&r, 2, "0123", "01234");
    CHECK_ERR(step(&r, OPEN, 1), SUBKEY_RESHARE);
    plan_reshare(&r, 2, "0123", "3120");
    CHECK_ERR(step(&r, OPEN, 1), CEREMONY_TERMS);
    plan_reshare(&r, 2, "-123", "4123");
    CHECK_OK(run_all(&r));
    stop();
}

TEST(a_machine_never_gets_a_second_place_under_any_vault_id)
{
    struct relay r;
    start_with_key("aes256_gcm");
    evidence[5].platform_id[0] = BROKEN;
    plan_reshare(&r, 2, "012-", "0125");
    CHECK_ERR(step(&r, OPEN, 1), PLATFORM_TWICE);
    plan_reshare(&r, 2, "0123", "4125"); /* as it gives up its own place */
    CHECK_ERR(step(&r, OPEN, 1), SUBKEY_MACHINE);
    plan_reshare(&r, 2, "-123", "4120"); /* the same vault, without dealing */
    CHECK_ERR(step(&r, OPEN, 1), SUBKEY_MACHINE);

    /* Later, also at a member that joined after the machine had left. */
    plan_reshare(&r, 2, "-123", "4123");
    CHECK_OK(run_all(&r));
    plan_rotation(&r, 2, "4123");
    CHECK_OK(run_all(&r));
    plan_reshare(&r, 2, "412-", "4125");
    EACH_VAULT(v, "412")
    {
        restart(v, vault[v].entries);
        CHECK_ERR(step(&r, OPEN, v), SUBKEY_MACHINE);
        CHECK(blames(v, 5));
    }
    plan_reshare(&r, 2, "-123", "5123"); /* it may return to its own */
    CHECK_OK(run_all(&r));
    CHECK(lacks(5) == 1);
    stop();
}

TEST(an_abandoned_reshare_also_gives_a_machine_its_place)
{
    struct relay r;
    start_with_key("aes256_gcm");
    evidence[5].platform_id[0] = 4;
    plan_reshare(&r, 2, "012-", "0124");
    CHECK_OK(run(&r, OPEN, DEAL)); /* machine 4 can now decrypt the subkeys of member 4 */
    plan_reshare(&r, 2, "0-23", "0523");
    restart(2, vault[2].entries);
    CHECK_ERR(step(&r, OPEN, 2), SUBKEY_MACHINE);

    /* A member that joins later learns of it. */
    plan_reshare(&r, 2, "0123", "0126");
    CHECK_OK(run_all(&r));
    plan_reshare(&r, 2, "0-26", "0526");
    CHECK_ERR(step(&r, OPEN, 6), SUBKEY_MACHINE);
    stop();
}

/* ---- Derived versions and vacancies --------------------------------------------------------- */

TEST(a_blob_opens_after_its_number_has_recurred_until_its_epoch_is_retired)
{
    struct blob b;
    struct relay r;
    size_t saved[VAULTS];
    start_with_blob(&b);
    EACH_VAULT(v, "0123")
    saved[v] = vault[v].entries;
    CHECK_OK(advance("0123", 2));
    b.job.binding.version = 2;
    CHECK_OK(wrap(&b, "123"));
    EACH_VAULT(v, "0123")
    restart(v, saved[v]);
    CHECK_OK(unwrap(&b, "12"));
    struct pl_api_use ahead = request(&b.job, true, 2);
    ahead.has_agreed_version = true;
    ahead.agreed_version = 2;
    CHECK_ERR(send_parts(1, "/wrap", ahead), KEY_VERSION);
    plan_rotation(&r, 2, "0123");
    CHECK_OK(run_all(&r));
    CHECK_OK(unwrap(&b, "12"));
    CHECK_OK(post(1, "/rotate", "{\"min_version\":2}"));
    CHECK_ERR(unwrap(&b, "12"), BLOB_CONTEXT);
    stop();
}

TEST(a_vacancy_is_not_filled_on_another_members_machine)
{
    struct blob b;
    struct relay r;
    start();
    plan_vacant_key(&r, "aes256_gcm");
    CHECK_OK(run_all(&r));
    encrypt(&b, PLAINTEXT, 1);
    CHECK_OK(wrap(&b, "012"));
    plan_reshare(&r, 2, "-12-", "4120");
    set_latest(&r, 1);
    CHECK_ERR(step(&r, OPEN, 1), RESHARE_QUORUM);
    evidence[5].platform_id[0] = evidence[BROKEN].platform_id[0];
    plan_reshare(&r, 2, "012-", "4125");
    set_latest(&r, 1);
    CHECK_ERR(step(&r, OPEN, 1), SUBKEY_MACHINE);
    plan_reshare(&r, 2, "012-", "0123");
    set_latest(&r, 1);
    CHECK_OK(run_all(&r));
    CHECK_OK(unwrap(&b, "23"));
    stop();
}
