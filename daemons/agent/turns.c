/* Large calls take turns. All clients share one connection to each vault, which holds only
 * PL_NET_CONN_BODY_MAX bytes of requests and responses, so a few clients could otherwise make
 * everyone's calls fail. */
#include "daemons/agent/internal.h"

#include <pthread.h>
#include <time.h>

enum {
    LARGE_BYTES = 16 * 1024,
    CALL_OVERHEAD = 96,
    LARGE_AT_ONCE = 3,
    PATIENCE_S = 5, /* then a call goes ahead, since the others may be waiting for a dead vault */
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t turn_ended = PTHREAD_COND_INITIALIZER;
static unsigned running;

bool agent_turn_begin(const struct pl_hsm_call *calls, size_t n)
{
    struct timespec end;
    size_t bytes = 0;
    for (const struct pl_hsm_call *call = calls; call < calls + n; call++)
        bytes += CALL_OVERHEAD + call->data.n + call->proof.n +
                 (call->options ? call->options->context.n : 0);
    if (bytes < LARGE_BYTES)
        return false;
    clock_gettime(CLOCK_MONOTONIC, &end);
    end.tv_sec += PATIENCE_S;
    pthread_mutex_lock(&lock);
    for (int late = 0; running >= LARGE_AT_ONCE && !late;)
        late = pthread_cond_clockwait(&turn_ended, &lock, CLOCK_MONOTONIC, &end);
    running++;
    pthread_mutex_unlock(&lock);
    return true;
}

void agent_turn_end(void)
{
    pthread_mutex_lock(&lock);
    running--;
    pthread_cond_signal(&turn_ended);
    pthread_mutex_unlock(&lock);
}
