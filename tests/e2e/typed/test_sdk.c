/* The SDK for typed keys against the two vaults of PLEIAD_HOME, which sdk.sh starts. */
#include "crypto/crypto.h"
#include "fixture/pause.h"
#include "private/key.h"
#include "test.h"
#include "tests/fixture/operations.h"

#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

enum { THREADS = 8, PER_THREAD = 50, IN_FLIGHT = 600, PATIENCE_MS = 60000 };

struct fixture {
    struct pl_hsm *hsm;
    struct pl_hsm_key *key;
    uint8_t public_key[PL_ED25519_PUB_BYTES];
};

static void fixture_end(struct fixture *f)
{
    pl_hsm_key_close(f->key);
    pl_hsm_close(f->hsm);
}

static void result_end(struct pl_hsm_result **r) { pl_hsm_result_free(*r); }

static struct pl_span bytes_of(const struct pl_hsm_result *r)
{
    struct pl_span s;
    s.p = pl_hsm_result_bytes(r, &s.n);
    return s;
}

static pl_err begin(struct fixture *f, const char *type, const char *name)
{
    struct pl_hsm_result *r PL_CLEANUP(result_end) = NULL;
    PL_TRY(pl_hsm_open(&f->hsm, &PL_HSM_CONFIG(.folder = getenv("PLEIAD_HOME"), .as_owner = true,
                                               .deadline_ms = PATIENCE_MS)));
    PL_TRY(pl_hsm_key_create(&f->key, f->hsm, &PL_HSM_KEY_SPEC(.name = name, .type = type)));
    if (strcmp(type, "ed25519") != 0)
        return PL_OK;
    PL_TRY(pl_hsm_public_key(f->key, PL_HSM_RAW, NULL, &r));
    memcpy(f->public_key, bytes_of(r).p, sizeof(f->public_key));
    return PL_OK;
}

static bool signs(const struct fixture *f, const struct pl_hsm_result *r, struct pl_span message)
{
    return r && bytes_of(r).n == PL_ED25519_SIG_BYTES &&
           pl_ed25519_verify(f->public_key, message, bytes_of(r).p) == PL_OK;
}

static pl_err change_state(const struct fixture *f, const char *action)
{
    char arguments[64];
    struct pl_hsm_result *result;
    const int n =
        snprintf(arguments, sizeof(arguments), "{\"key\":\"%s\"}", pl_hsm_key_name(f->key));
    const pl_err e =
        pl_hsm_manage(f->hsm, action, (struct pl_bytes){arguments, (size_t)n}, &result);
    pl_hsm_result_free(result);
    return e;
}

static bool dev(const char *verb)
{
    const char *program = getenv("PLEIAD");
    char noun[] = "dev", word[8], name[] = "pleiad";
    char *argv[] = {name, noun, word, NULL};
    posix_spawn_file_actions_t actions;
    pid_t pid;
    int status = -1;
    snprintf(word, sizeof(word), "%s", verb);
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, STDERR_FILENO, STDOUT_FILENO);
    if (program && posix_spawn(&pid, program, &actions, NULL, argv, environ) == 0)
        waitpid(pid, &status, 0);
    posix_spawn_file_actions_destroy(&actions);
    return status == 0;
}

/* Sends a signal to one of the two vaults, 1 or 2. */
static bool signal_vault(int number, int signal_number)
{
    char path[PL_HSM_PATH_SIZE], line[64] = "";
    snprintf(path, sizeof(path), "%s/run/vault-%d.pid", getenv("PLEIAD_HOME"), number);
    FILE *f = fopen(path, "r");
    const long pid = f && fgets(line, sizeof(line), f) ? strtol(line, NULL, 10) : 0;
    if (f)
        fclose(f);
    if (signal_number == SIGSTOP)
        return pause_process((pid_t)pid);
    return pid > 1 && kill((pid_t)pid, signal_number) == 0;
}

/* ---- Threads --------------------------------------------------------------------------------- */

struct signer {
    pthread_t thread;
    const struct fixture *f;
    unsigned number, good;
};

static void *sign_many(void *arg)
{
    struct signer *s = arg;
    for (unsigned i = 0; i < PER_THREAD; i++) {
        struct pl_hsm_result *r PL_CLEANUP(result_end) = NULL;
        const unsigned message[] = {s->number, i};
        if (pl_ok(run_op(PL_HSM_SIGN, s->f->key, message, sizeof(message), NULL, &r)))
            s->good += signs(s->f, r, PL_ARR(message));
    }
    return NULL;
}

TEST(threads_share_a_key_and_each_gets_its_own_signatures)
{
    struct fixture f PL_CLEANUP(fixture_end) = {0};
    struct signer signer[THREADS];
    NEED(CHECK_OK(begin(&f, "ed25519", "threads")));
    for (unsigned i = 0; i < THREADS; i++) {
        signer[i] = (struct signer){.f = &f, .number = i};
        PL_ASSERT(pthread_create(&signer[i].thread, NULL, sign_many, &signer[i]) == 0);
    }
    for (unsigned i = 0; i < THREADS; i++) {
        pthread_join(signer[i].thread, NULL);
        CHECK(signer[i].good == PER_THREAD);
    }
}

/* ---- Asynchronous calls ---------------------------------------------------------------------- */

struct slot {
    sem_t *done;
    struct pl_hsm_key *key;
    struct pl_hsm_result *result;
    pl_err blocking, chained;
};

static void keep(void *arg, struct pl_hsm_result *result)
{
    struct slot *s = arg;
    s->result = result;
    sem_post(s->done);
}

static void sign_again(void *arg, struct pl_hsm_result *result)
{
    struct slot *s = arg;
    pl_hsm_result_free(result);
    s->blocking = run_op(PL_HSM_SIGN, s->key, "x", 1, NULL, NULL);
    s->chained = start_signing(s->key, "second", 6, keep, s);
    if (!pl_ok(s->chained))
        sem_post(s->done);
}

TEST(more_calls_than_the_connections_carry_complete_after_the_key_is_closed)
{
    static struct slot slot[IN_FLIGHT];
    struct fixture f PL_CLEANUP(fixture_end) = {0};
    unsigned started = 0, good = 0;
    sem_t done;
    sem_init(&done, 0, 0);
    NEED(CHECK_OK(begin(&f, "ed25519", "async")));
    for (unsigned i = 0; i < IN_FLIGHT; i++) {
        slot[i].done = &done;
        started += pl_ok(start_signing(f.key, &i, sizeof(i), keep, &slot[i]));
    }
    pl_hsm_key_close(f.key);
    f.key = NULL;
    for (unsigned i = 0; i < started; i++)
        sem_wait(&done);
    for (unsigned i = 0; i < IN_FLIGHT; i++) {
        good += signs(&f, slot[i].result, pl_span(&i, sizeof(i)));
        pl_hsm_result_free(slot[i].result);
    }
    CHECK(good == IN_FLIGHT);
}

TEST(a_callback_may_start_a_call_but_not_wait_for_one)
{
    struct fixture f PL_CLEANUP(fixture_end) = {0};
    sem_t done;
    sem_init(&done, 0, 0);
    NEED(CHECK_OK(begin(&f, "ed25519", "callback")));
    struct slot s = {.done = &done, .key = f.key};
    NEED(CHECK_OK(start_signing(f.key, "first", 5, sign_again, &s)));
    sem_wait(&done);
    CHECK_ERR(s.blocking, CALL_BLOCKING);
    CHECK(signs(&f, s.result, PL_LIT("second")));
    pl_hsm_result_free(s.result);
}

TEST(a_silent_vault_ends_calls_at_their_deadline_or_at_close)
{
    struct fixture f PL_CLEANUP(fixture_end) = {0};
    sem_t done;
    sem_init(&done, 0, 0);
    struct slot s = {.done = &done};
    NEED(CHECK_OK(begin(&f, "ed25519", "silent")));
    CHECK(signal_vault(1, SIGSTOP) && signal_vault(2, SIGSTOP));
    CHECK_OK(start_signing(f.key, "x", 1, keep, &s));
    CHECK_ERR(run_op(PL_HSM_SIGN, f.key, "x", 1, &PL_HSM_OPTIONS(.deadline_ms = 100), NULL),
              NET_DEADLINE);
    CHECK(strstr(pl_hsm_detail(), "127.0.0.1") != NULL);
    pl_hsm_close(f.hsm);
    f.hsm = NULL;
    CHECK(signal_vault(1, SIGCONT) && signal_vault(2, SIGCONT));
    NEED(CHECK(s.result != NULL));
    CHECK_ERR(pl_hsm_result_error(s.result), NET_CANCELLED);
    pl_hsm_result_free(s.result);
}

/* ---- Batches and options --------------------------------------------------------------------- */

TEST(a_batch_has_a_result_for_each_call)
{
    static struct pl_hsm_call calls[PL_HSM_BATCH_MAX + 1];
    static unsigned message[PL_HSM_BATCH_MAX + 1];
    struct fixture f PL_CLEANUP(fixture_end) = {0};
    struct pl_hsm_result *signatures PL_CLEANUP(result_end) = NULL;
    struct pl_hsm_result *verdicts PL_CLEANUP(result_end) = NULL;
    unsigned good = 0;
    NEED(CHECK_OK(begin(&f, "ed25519", "batch")));
    for (unsigned i = 0; i <= PL_HSM_BATCH_MAX; i++) {
        message[i] = i;
        calls[i] = (struct pl_hsm_call){.op = PL_HSM_SIGN, .data = {&message[i], sizeof(*message)}};
    }
    CHECK_ERR(pl_hsm_batch(f.key, calls, PL_HSM_BATCH_MAX + 1, NULL), CALL_ARGUMENT);
    NEED(CHECK_OK(pl_hsm_batch(f.key, calls, PL_HSM_BATCH_MAX, &signatures)));
    for (unsigned i = 0; i < PL_HSM_BATCH_MAX; i++)
        good += signs(&f, pl_hsm_result_item(signatures, i), pl_span(&i, sizeof(i)));
    CHECK(good == PL_HSM_BATCH_MAX && pl_hsm_result_count(signatures) == PL_HSM_BATCH_MAX);

    for (unsigned i = 0; i < 3; i++) {
        calls[i].op = PL_HSM_VERIFY;
        calls[i].proof = (struct pl_bytes){bytes_of(pl_hsm_result_item(signatures, 0)).p, 64};
    }
    CHECK_ERR(pl_hsm_batch(f.key, calls, 4, NULL), CALL_ARGUMENT);
    const struct pl_hsm_options unknown_version = PL_HSM_OPTIONS(.version = 7);
    calls[2].options = &unknown_version;
    NEED(CHECK_OK(pl_hsm_batch(f.key, calls, 3, &verdicts)));
    CHECK_OK(pl_hsm_result_error(pl_hsm_result_item(verdicts, 0)));
    CHECK_ERR(pl_hsm_result_error(pl_hsm_result_item(verdicts, 1)), SIGNATURE);
    CHECK_ERR(pl_hsm_result_error(pl_hsm_result_item(verdicts, 2)), KEY_VERSION);
    CHECK_ERR(run_op(PL_HSM_SIGN, f.key, "x", 1, &(struct pl_hsm_options){0}, NULL), CALL_ARGUMENT);
}

TEST(plain_gcm_round_trips_and_a_frozen_key_refuses)
{
    struct fixture f PL_CLEANUP(fixture_end) = {0};
    struct pl_hsm_result *sealed PL_CLEANUP(result_end) = NULL;
    struct pl_hsm_result *plain PL_CLEANUP(result_end) = NULL;
    const struct pl_hsm_options gcm = PL_HSM_OPTIONS(.plain_gcm = true, .context = {"aad", 3});
    NEED(CHECK_OK(begin(&f, "aes256_gcm", "gcm")));
    NEED(CHECK_OK(pl_hsm_wrap(f.key, "secret", 6, &gcm, &sealed)));
    const struct pl_span blob = bytes_of(sealed);
    CHECK(blob.n == PL_GCM_IV_BYTES + 6 + PL_GCM_TAG_BYTES);
    CHECK_OK(change_state(&f, "key.freeze"));
    CHECK_ERR(run_op(PL_HSM_UNWRAP, f.key, blob.p, blob.n, &gcm, &plain), STATE);
    CHECK_OK(change_state(&f, "key.unfreeze"));
    NEED(CHECK_OK(run_op(PL_HSM_UNWRAP, f.key, blob.p, blob.n, &gcm, &plain)));
    CHECK_BYTES(bytes_of(plain), PL_LIT("secret"));
}

/* ---- Vaults that go away --------------------------------------------------------------------- */

TEST(a_handle_outlives_a_restart_of_its_vault)
{
    struct fixture f PL_CLEANUP(fixture_end) = {0};
    struct pl_hsm_result *r PL_CLEANUP(result_end) = NULL;
    NEED(CHECK_OK(begin(&f, "ed25519", "restart")));
    NEED(CHECK(dev("down")));
    CHECK_ERR(run_op(PL_HSM_SIGN, f.key, "x", 1, &PL_HSM_OPTIONS(.deadline_ms = 2000), NULL),
              NET_CONNECT);
    NEED(CHECK(dev("up")));
    CHECK_OK(run_op(PL_HSM_SIGN, f.key, "x", 1, NULL, &r));
    CHECK(signs(&f, r, PL_LIT("x")));
}

/* Creates the key "pair" in the vault with this number, and appends its entry of `vaults`. */
static pl_err add_twin(struct pl_wr *descriptor, struct pl_hsm *hsm, int number,
                       struct pl_hsm_result **out_tag)
{
    struct fixture twin PL_CLEANUP(fixture_end) = {0};
    struct pl_place place[2];
    char path[PL_HSM_PATH_SIZE], id[2 * PL_ID_BYTES + 1];
    struct pl_span text;
    size_t places;
    snprintf(path, sizeof(path), "%s/vaults", getenv("PLEIAD_HOME"));
    PL_TRY(pl_places_file(place, 2, &places, path));
    pl_hex(id, PL_ARR(place[number - 1].vault_id));
    PL_TRY(pl_hsm_key_create(
        &twin.key, hsm,
        &PL_HSM_KEY_SPEC(.name = "pair", .type = "hmac_sha256", .vault = id, .descriptor = id)));
    text.p = pl_hsm_key_descriptor(twin.key, &text.n);
    const struct pl_span list = pl_json_member(text, "vaults");
    const size_t from = descriptor->n ? (size_t)(list.p + 1 - text.p) : 0;
    pl_wr_bytes(descriptor, pl_span(text.p + from, (size_t)(list.p + list.n - 1 - text.p) - from));
    pl_wr_str(descriptor, number == 1 ? "," : "]}");
    return run_op(PL_HSM_MAC, twin.key, "x", 1, NULL, out_tag);
}

/* Two independent keys stand in for replicas, so each tag shows which vault has answered. */
TEST(a_call_fails_over_to_the_next_vault_of_the_descriptor)
{
    struct fixture f PL_CLEANUP(fixture_end) = {0}, pair PL_CLEANUP(fixture_end) = {0};
    struct pl_wr descriptor PL_CLEANUP(pl_wr_free) = pl_wr_heap(1 << 20);
    struct pl_hsm_result *first PL_CLEANUP(result_end) = NULL,
                                *second PL_CLEANUP(result_end) = NULL;
    struct pl_hsm_result *before PL_CLEANUP(result_end) = NULL,
                                 *after PL_CLEANUP(result_end) = NULL;
    NEED(CHECK_OK(begin(&f, "hmac_sha256", "failover")));
    NEED(CHECK_OK(add_twin(&descriptor, f.hsm, 1, &first)));
    NEED(CHECK_OK(add_twin(&descriptor, f.hsm, 2, &second)));
    NEED(CHECK_OK(pl_hsm_key_load(&pair.key, f.hsm, descriptor.p, descriptor.n, "pair")));
    NEED(CHECK_OK(run_op(PL_HSM_MAC, pair.key, "x", 1, NULL, &before)));
    CHECK_BYTES(bytes_of(before), bytes_of(first));
    CHECK(signal_vault(1, SIGKILL));
    NEED(CHECK_OK(run_op(PL_HSM_MAC, pair.key, "x", 1, NULL, &after)));
    CHECK_BYTES(bytes_of(after), bytes_of(second));
    CHECK(dev("up"));
}

TEST_MAIN()
