/* The thread that frees the room of removed secrets. It keeps its session while that works, because
 * a new one would fetch every record again. */
#include "daemons/agent/kv/kv.h"

#include <pthread.h>
#include <semaphore.h>
#include <time.h>

enum { INTERVAL_S = 600, URGENT_PAUSE_MS = 10000, REMOVALS_MAX = 1000 };

static pthread_t thread;
static sem_t wake;
static _Atomic bool running;
static _Atomic unsigned removals;
static _Atomic int64_t urgent_after_ms;

static void *tidy(void *unused)
{
    struct agent_session *session PL_CLEANUP(agent_session_put) = NULL;
    for (;;) {
        struct timespec due;
        clock_gettime(CLOCK_MONOTONIC, &due);
        due.tv_sec += INTERVAL_S;
        sem_clockwait(&wake, CLOCK_MONOTONIC, &due);
        while (sem_trywait(&wake) == 0)
            continue;
        if (!running)
            return unused;
        session = session ? session : agent_session_get();
        const pl_err e = agent_sdk(pl_kv_tidy(session->kv));
        if (e != PL_OK) {
            pl_event_error("tidy-failed", agent_detail(), e);
            agent_session_put(&session);
        }
    }
}

pl_err kv_tidy_start(const struct agent_config *config)
{
    if (!config->hsm.parallel_values)
        return PL_OK;
    sem_init(&wake, 0, 0);
    running = true;
    if (pthread_create(&thread, NULL, tidy, NULL) != 0)
        running = false;
    PL_REQUIRE(running, DAEMON_START);
    return PL_OK;
}

void kv_tidy_now(void)
{
    if (running)
        sem_post(&wake);
}

void kv_tidy_note(pl_err e, bool removed)
{
    if (removed && e == PL_OK && ++removals % REMOVALS_MAX == 0)
        kv_tidy_now();
    if (pl_err_code(e) != PL_E_SECRETS_FULL || pl_clock_mono_ms() < urgent_after_ms)
        return;
    urgent_after_ms = pl_clock_mono_ms() + URGENT_PAUSE_MS;
    kv_tidy_now();
}

void kv_tidy_stop(void)
{
    if (!running)
        return;
    running = false;
    sem_post(&wake);
    pthread_join(thread, NULL);
}
