/* Threads keep signing while the vaults of PLEIAD_HOME hang, return and die. failover.sh starts two
 * vaults, and passes the id and pid of each. */
#include "crypto/crypto.h"
#include "private/drill.h"
#include "private/replicas.h"
#include "test.h"
#include "tests/fixture/operations.h"

#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { THREADS = 4, PER_PHASE = 40, PATIENCE_MS = 60000 };

struct signer {
    struct pl_hsm_key *key;
    uint8_t public_key[PL_ED25519_PUB_BYTES];
    atomic_uint good, bad;
    atomic_bool stop;
};

static void *keep_signing(void *arg)
{
    struct signer *s = arg;
    while (!s->stop) {
        struct pl_hsm_result *r;
        const bool valid = run_op(PL_HSM_SIGN, s->key, "hello", 5, NULL, &r) == PL_OK &&
                           pl_ed25519_verify(s->public_key, PL_LIT("hello"),
                                             pl_hsm_result_bytes(r, NULL)) == PL_OK;
        atomic_fetch_add(valid ? &s->good : &s->bad, 1);
        pl_hsm_result_free(r);
    }
    return NULL;
}

static void await_signatures(struct signer *s)
{
    const unsigned until = s->good + PER_PHASE;
    while (s->good < until && !s->bad)
        usleep(1000);
}

static pid_t pid_of(const char *variable)
{
    const char *text = getenv(variable);
    const long pid = text ? strtol(text, NULL, 10) : 0;
    PL_ASSERT(pid > 1);
    return (pid_t)pid;
}

static void ignore(void *arg, struct pl_hsm_result *result)
{
    (void)arg;
    pl_hsm_result_free(result);
}

TEST(calls_survive_a_vault_that_hangs_and_one_that_dies)
{
    static struct signer s;
    const pid_t first = pid_of("FIRST_PID"), second = pid_of("SECOND_PID");
    struct pl_hsm *hsm;
    struct pl_hsm_result *r;
    struct pl_health *report;
    pthread_t thread[THREADS];
    CHECK_OK(pl_hsm_open(&hsm, &PL_HSM_CONFIG(.folder = getenv("PLEIAD_HOME"), .as_owner = true,
                                              .deadline_ms = PATIENCE_MS)));
    CHECK_OK(pl_hsm_key_create(&s.key, hsm,
                               &PL_HSM_KEY_SPEC(.name = "release", .type = "ed25519", .replicas = 2,
                                                .vault = getenv("FIRST_ID"))));
    CHECK(pl_hsm_key_replicas(s.key) == 2 && !pl_hsm_key_replica(s.key, 2));
    CHECK_ERR(pl_hsm_start(s.key, &(struct pl_hsm_call){.op = PL_HSM_ROTATE}, ignore, NULL),
              CALL_ARGUMENT);
    CHECK_OK(pl_hsm_rotate(s.key, NULL, NULL));
    CHECK_OK(pl_hsm_public_key(s.key, PL_HSM_RAW, NULL, &r));
    memcpy(s.public_key, pl_hsm_result_bytes(r, NULL), sizeof(s.public_key));
    pl_hsm_result_free(r);

    for (size_t i = 0; i < THREADS; i++)
        CHECK(pthread_create(&thread[i], NULL, keep_signing, &s) == 0);
    await_signatures(&s);
    kill(first, SIGSTOP);
    await_signatures(&s);
    kill(first, SIGCONT);
    kill(second, SIGSTOP);
    await_signatures(&s);
    kill(second, SIGKILL);
    await_signatures(&s);
    s.stop = true;
    for (size_t i = 0; i < THREADS; i++)
        pthread_join(thread[i], NULL);
    CHECK(s.bad == 0);

    CHECK_OK(pl_hsm_drill(&report, hsm, &(struct pl_drill_order){.key = "release"}));
    const struct pl_key_health *k = pl_health_key(report, 0);
    CHECK(k->status == PL_HEALTH_DEGRADED && k->margin == 0);
    CHECK(pl_health_holder(k, 0)->version == 2 && !pl_health_holder(k, 1)->ready);
    pl_health_free(report);
    CHECK_OK(pl_hsm_inventory(&report, hsm, 0));
    CHECK(pl_health_keys(report) == 1 && pl_health_key(report, 0)->ready == 1);
    pl_health_free(report);
    pl_hsm_key_close(s.key);
    pl_hsm_close(hsm);
}

TEST_MAIN()
