/* A member that corrupts every signature share and part is named and passed over. lying.sh starts
 * four vaults, of which the last lies. */
#include "crypto/crypto.h"
#include "fixture/pause.h"
#include "private/threshold.h"
#include "test.h"
#include "tests/fixture/operations.h"

#include <semaphore.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

enum { BATCH = 5, PATIENCE_MS = 60000, REFUSAL_MS = 1000 };

static struct pl_hsm *hsm;
static struct pl_hsm_key *probe; /* a whole key in the lying vault */
static atomic_uint liar_named, others_named;
static struct pl_hsm_result *result;
static sem_t finished;

static void on_faulty(void *arg, const char *key_name, const struct pl_place *member)
{
    char id[2 * PL_ID_BYTES + 1];
    pl_hex(id, PL_ARR(member->vault_id));
    (void)key_name;
    atomic_fetch_add(strcmp(id, arg) == 0 ? &liar_named : &others_named, 1);
}

static void on_result(void *arg, struct pl_hsm_result *r)
{
    (void)arg;
    result = r;
    sem_post(&finished);
}

static pid_t vault_pid(const char *variable)
{
    const char *text = getenv(variable);
    const long pid = text ? strtol(text, NULL, 10) : 0;
    PL_ASSERT(pid > 1);
    return (pid_t)pid;
}

static struct pl_span bytes_of(const struct pl_hsm_result *r)
{
    size_t n = 0;
    const void *p = r ? pl_hsm_result_bytes(r, &n) : NULL;
    return pl_span(p, n);
}

/* The client needs no more members than answer first, so two honest ones are paused until the liar
 * has answered. Its answers keep their order, and the second probe is sent after the call. The
 * handle is new, since an older one would avoid the liar. */
static struct pl_hsm_result *run_with_liar(const char *name, const struct pl_hsm_call *calls,
                                           size_t n)
{
    struct pl_hsm_key *key;
    if (!CHECK_OK(pl_hsm_key_open(&key, hsm, name)))
        return NULL;
    liar_named = others_named = 0;
    result = NULL;
    CHECK(pause_process(vault_pid("SECOND_PID")));
    CHECK(pause_process(vault_pid("THIRD_PID")));
    const bool started = CHECK_OK(n > 1 ? pl_hsm_batch_start(key, calls, n, on_result, NULL)
                                        : pl_hsm_start(key, calls, on_result, NULL));
    for (unsigned i = 0; i < 2; i++) {
        struct pl_hsm_result *r = NULL;
        CHECK_OK(run_op(PL_HSM_SIGN, probe, "probe", 5, NULL, &r));
        pl_hsm_result_free(r);
    }
    kill(vault_pid("SECOND_PID"), SIGCONT);
    kill(vault_pid("THIRD_PID"), SIGCONT);
    if (started && CHECK(sem_wait(&finished) == 0))
        CHECK_OK(pl_hsm_result_error(result));
    CHECK(liar_named == 1);
    CHECK(others_named == 0);
    pl_hsm_key_close(key);
    return result;
}

static void check_signatures(void)
{
    static const char text[BATCH] = {'a', 'b', 'c', 'd', 'e'};
    struct pl_hsm_call calls[BATCH];
    struct pl_hsm_key *key;
    struct pl_hsm_result *pub;
    NEED(CHECK_OK(pl_hsm_key_create(
        &key, hsm, &PL_HSM_KEY_SPEC(.name = "release", .type = "ed25519", .threshold = 2))));
    NEED(CHECK_OK(pl_hsm_public_key(key, PL_HSM_RAW, NULL, &pub)));
    for (size_t i = 0; i < BATCH; i++)
        calls[i] = (struct pl_hsm_call){.op = PL_HSM_SIGN, .data = {&text[i], 1}};

    struct pl_hsm_result *r = run_with_liar("release", calls, 1);
    NEED(CHECK(bytes_of(r).n == PL_ED25519_SIG_BYTES));
    CHECK_OK(pl_ed25519_verify(bytes_of(pub).p, PL_LIT("a"), bytes_of(r).p));
    pl_hsm_result_free(r);

    r = run_with_liar("release", calls, BATCH);
    NEED(CHECK(r && pl_hsm_result_count(r) == BATCH));
    for (size_t i = 0; i < BATCH; i++) {
        const struct pl_span signature = bytes_of(pl_hsm_result_item(r, i));
        NEED(CHECK(signature.n == PL_ED25519_SIG_BYTES));
        CHECK_OK(pl_ed25519_verify(bytes_of(pub).p, pl_span(&text[i], 1), signature.p));
    }
    pl_hsm_result_free(r);
    pl_hsm_result_free(pub);
    pl_hsm_key_close(key);
}

/* The last peer of the batch has small order, and fails alone. */
static void check_agreements(void)
{
    uint8_t peer[BATCH][PL_X25519_BYTES] = {{0}}, expected[BATCH][PL_X25519_BYTES];
    struct pl_hsm_call calls[BATCH];
    struct pl_hsm_key *key;
    struct pl_hsm_result *pub;
    NEED(CHECK_OK(pl_hsm_key_create(
        &key, hsm, &PL_HSM_KEY_SPEC(.name = "files", .type = "x25519", .threshold = 2))));
    NEED(CHECK_OK(pl_hsm_public_key(key, PL_HSM_RAW, NULL, &pub)));
    for (size_t i = 0; i < BATCH; i++) {
        const uint8_t private_key[PL_X25519_BYTES] = {0, (uint8_t)i};
        CHECK_OK(i < BATCH - 1 ? pl_x25519_public(peer[i], private_key) : PL_OK);
        CHECK_OK(pl_x25519(expected[i], private_key, bytes_of(pub).p));
        calls[i] = (struct pl_hsm_call){.op = PL_HSM_AGREE, .data = {peer[i], sizeof(peer[i])}};
    }
    struct pl_hsm_result *r = run_with_liar("files", calls, BATCH);
    NEED(CHECK(r && pl_hsm_result_count(r) == BATCH));
    for (size_t i = 0; i < BATCH - 1; i++)
        CHECK_BYTES(bytes_of(pl_hsm_result_item(r, i)), PL_ARR(expected[i]));
    CHECK_ERR(pl_hsm_result_error(pl_hsm_result_item(r, BATCH - 1)), AGREE_PEER);
    pl_hsm_result_free(r);
    pl_hsm_result_free(pub);
    pl_hsm_key_close(key);
}

static void check_blobs(void)
{
    struct pl_hsm_key *key;
    NEED(CHECK_OK(pl_hsm_key_create(
        &key, hsm, &PL_HSM_KEY_SPEC(.name = "orders", .type = "aes256_gcm", .threshold = 2))));
    struct pl_hsm_result *wrapped =
        run_with_liar("orders", &(struct pl_hsm_call){.op = PL_HSM_WRAP, .data = {"secret", 6}}, 1);
    const struct pl_span blob = bytes_of(wrapped);
    struct pl_hsm_result *r = run_with_liar(
        "orders", &(struct pl_hsm_call){.op = PL_HSM_UNWRAP, .data = {blob.p, blob.n}}, 1);
    CHECK_BYTES(bytes_of(r), PL_LIT("secret"));
    pl_hsm_result_free(r);

    /* Two honest members still open a blob, but cannot confirm every part of a new one. */
    kill(vault_pid("FIRST_PID"), SIGKILL);
    CHECK_OK(run_op(PL_HSM_UNWRAP, key, blob.p, blob.n, NULL, &r));
    CHECK_BYTES(bytes_of(r), PL_LIT("secret"));
    pl_hsm_result_free(r);
    r = NULL;
    CHECK_ERR(pl_hsm_wrap(key, "secret", 6, &PL_HSM_OPTIONS(.deadline_ms = REFUSAL_MS), &r),
              THRESHOLD_FEW);
    CHECK(!r && others_named == 0);
    pl_hsm_result_free(wrapped);
    pl_hsm_key_close(key);
}

TEST(a_lying_member_is_named_and_passed_over)
{
    char *const liar = getenv("LIAR_ID");
    NEED(CHECK(sem_init(&finished, 0, 0) == 0));
    NEED(CHECK_OK(pl_hsm_open(&hsm, &PL_HSM_CONFIG(.folder = getenv("PLEIAD_HOME"),
                                                   .anchor = "anchor.json", .as_owner = true,
                                                   .connections = 1, .deadline_ms = PATIENCE_MS))));
    pl_hsm_on_faulty(hsm, on_faulty, liar);
    if (CHECK_OK(pl_hsm_key_create(
            &probe, hsm, &PL_HSM_KEY_SPEC(.name = "probe", .type = "ed25519", .vault = liar)))) {
        check_signatures();
        check_agreements();
        check_blobs();
    }
    pl_hsm_key_close(probe);
    pl_hsm_close(hsm);
}

TEST_MAIN()
