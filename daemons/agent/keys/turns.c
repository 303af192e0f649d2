/* Large calls take turns. All clients share one connection to each vault, which holds only
 * PL_NET_CONN_BODY_MAX bytes of requests and responses, so a few clients could otherwise make
 * everyone's calls fail. */
#include "daemons/agent/keys/keys.h"
#include "private/replicas.h"

#include <pthread.h>
#include <time.h>

enum {
    LARGE_BYTES = 16 * 1024,
    CALL_OVERHEAD = 96,
    /* A member of a threshold key also gets the signers' commitments, or parts of a data key. */
    THRESHOLD_OVERHEAD = 128,
    MEMBER_OVERHEAD = 64,
    LARGE_AT_ONCE = 3,
    PATIENCE_S = 5, /* then a call goes ahead, since the others may be waiting for a dead vault */
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t turn_ended = PTHREAD_COND_INITIALIZER;
static unsigned running;

size_t agent_call_bytes(const struct agent_key *key, size_t input_bytes)
{
    const size_t joint = THRESHOLD_OVERHEAD + MEMBER_OVERHEAD * pl_hsm_key_replicas(key->handle);
    return input_bytes + CALL_OVERHEAD + (pl_hsm_key_threshold(key->handle) ? joint : 0);
}

bool agent_turn_begin(const struct agent_key *key, const struct pl_hsm_call *calls, size_t n)
{
    struct timespec end;
    size_t bytes = 0;
    for (const struct pl_hsm_call *call = calls; call < calls + n; call++)
        bytes += agent_call_bytes(key, call->data.n + call->proof.n +
                                           (call->options ? call->options->context.n : 0));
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
