/* The largest requests must fit the limit on bodies and a worker's arena. */
#include "attempt.h"
#include "crypto/hpke.h"

#include <string.h>

/* The arena of relay.h is larger than that of a vault's worker. */
static void use_real_arena(void)
{
    static alignas(16) uint8_t arena[PL_TURN_SECRETS];
    for (unsigned v = 0; v < VAULTS; v++)
        vault[v].secrets = pl_arena(arena, sizeof(arena));
}

enum { BATCH = 256 };

static void ask_batch(struct attempt *a, unsigned round, size_t at)
{
    static struct pl_api_use items[BATCH];
    const struct pl_api_batch batch = {.items = {items, BATCH}};
    struct pl_api_batch_used got = {0};
    for (size_t i = 0; i < BATCH; i++)
        items[i] = request_for(&a[i], round, at);
    NEED(CHECK_OK(post(signer_at(a, at), "/batch/sign", text_of(PL_API_batch, &batch))));
    answer_of(signer_at(a, at), PL_API_batch_used, &got);
    NEED(CHECK(got.items.n == BATCH));
    for (size_t i = 0; i < BATCH; i++)
        take_answer(&a[i], round, at, &got.items.v[i]);
}

TEST(a_batch_of_256_equal_requests_has_256_nonces)
{
    static struct attempt a[BATCH];
    start_with_p256_key();
    use_real_arena();
    a[0] = plan_attempt("123", any_scalar());
    for (size_t i = 1; i < BATCH; i++)
        a[i] = a[0];
    for (unsigned round = 1; round <= 3; round++) {
        for (size_t at = 0; at < PL_ECDSA_SIGNERS; at++)
            ask_batch(a, round, at);
        for (size_t i = 0; round > 1 && i < BATCH; i++)
            CHECK_OK(round == 2 ? relay_points(&a[i]) : combine(&a[i]));
    }
    bool repeats = false;
    for (size_t i = 0; i < BATCH; i++)
        for (size_t other = 0; other < i; other++)
            repeats |= memcmp(&a[i].relay.r, &a[other].relay.r, sizeof(scalar)) == 0;
    CHECK(!repeats);
    stop();
}

/* The request to certify is the largest. Where OpenSSL lacks ML-KEM, this adds what the hybrid keys
 * and boxes would take. */
static size_t certify_bytes(const struct relay *r, const char *members)
{
    const size_t n = strlen(members);
    size_t bytes = r->membership.n + n * PL_HPKE_HYBRID_PUB_BYTES;
    if (!pl_has_post_quantum(vault->c))
        bytes += n * n * PL_ML_KEM_CIPHERTEXT_BYTES;
    EACH_VAULT(v, members)
    bytes += r->data[OPEN][v].n + r->data[DEAL][v].n;
    return PL_B64U_LEN(bytes) + strlen(text_of(PL_API_terms, &r->m));
}

static void reshare_most_epochs(const char *members, uint32_t epochs)
{
    struct relay r;
    start();
    use_real_arena();
    plan_key(&r, "p256", 2, members);
    CHECK_OK(run_all(&r));
    for (uint32_t epoch = 2; epoch <= epochs; epoch++) {
        plan_rotation(&r, 2, members);
        CHECK_OK(run_all(&r));
    }
    plan_rotation(&r, 2, members);
    CHECK_ERR(step(&r, OPEN, 1), THRESHOLD_VERSIONS);
    const struct pl_ecdsa_member before[] = {read_vault(1, 1), read_vault(1, epochs)};
    plan_reshare(&r, 2, members, members);
    CHECK_OK(run_all(&r));
    CHECK(certify_bytes(&r, members) + 4096 < PL_LIMIT_BODY_BYTES);
    for (size_t i = 0; i < 2; i++) {
        struct attempt a = plan_attempt("123", any_scalar());
        a.use.has_version = true;
        a.use.version = before[i].version;
        CHECK_OK(rounds(&a, 1, 3));
        CHECK(same_point(a.key.point[0], public_key_of(&before[i])));
    }
}

TEST(the_most_epochs_of_4_members_are_reshared)
{
    struct relay r;
    reshare_most_epochs("0123", 64);
    plan_reshare(&r, 2, "0123", "01234");
    CHECK_ERR(step(&r, OPEN, 1), THRESHOLD_VERSIONS);
    stop();
}

TEST(the_most_epochs_of_8_members_are_reshared)
{
    reshare_most_epochs("01234567", 16);
    stop();
}

TEST_MAIN()
