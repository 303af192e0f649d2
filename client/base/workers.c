#include "client/base/workers.h"
#include "base/err.h"

#include <pthread.h>

void pl_run_workers(unsigned jobs, size_t total, void *(*worker)(void *arg), void *arg)
{
    pthread_t thread[PL_WORKERS_MAX];
    size_t started = 0;
    PL_ASSERT(jobs <= PL_WORKERS_MAX);
    while (started + 1 < (jobs ? jobs : PL_WORKERS_DEFAULT) && started + 1 < total &&
           pthread_create(&thread[started], NULL, worker, arg) == 0)
        started++;
    worker(arg);
    while (started > 0)
        pthread_join(thread[--started], NULL);
}
