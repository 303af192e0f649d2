/* Requests that another thread answers, and how threads wake each other. */
#include "vaultd.h"

#include <stdlib.h>
#include <unistd.h>

void vaultd_wake_workers(struct vaultd *vd)
{
    pthread_mutex_lock(&vd->wake_mutex);
    for (unsigned i = 0; i < WORKERS_MAX; i++)
        if (vd->workers[i])
            pl_worker_wake(vd->workers[i]->w);
    pthread_mutex_unlock(&vd->wake_mutex);
}

void vaultd_wake_main(struct vaultd *vd)
{
    const uint64_t one = 1;
    if (write(vd->wake_fd, &one, sizeof(one)) < 0)
        pl_event(PL_LOG_WARN, "wake", "what", "the main loop will notice it shortly", NULL);
}

struct job *job_new(struct pl_conn *c, uint32_t stream, size_t most)
{
    struct job *j = calloc(1, sizeof(*j));
    if (j)
        *j = (struct job){.worker = pl_worker_index(pl_conn_worker(c)),
                          .address = pl_conn_address(c),
                          .conn = pl_conn_id_of(c),
                          .stream = stream,
                          .body = pl_wr_heap(most)};
    return j;
}

void jobs_free(struct job *list)
{
    for (struct job *next; list; list = next) {
        next = list->next;
        pl_wr_free(&list->body);
        pl_locked_unmap(&list->generation);
        free(list);
    }
}

void jobs_done(struct vaultd *vd, struct job *list, pl_err e)
{
    for (struct job *next; list; list = next) {
        struct job *_Atomic *finished = &vd->finished[list->worker];
        next = list->next;
        list->err = e;
        list->next = atomic_load(finished);
        while (!atomic_compare_exchange_weak(finished, &list->next, list))
            ;
    }
    vaultd_wake_workers(vd);
}

/* ---- A queue with a thread of its own ---- */

pl_err job_queue_start(struct job_queue *q, void *(*run)(void *), struct vaultd *vd)
{
    q->running = pthread_create(&q->thread, NULL, run, vd) == 0;
    PL_REQUIRE(q->running, DAEMON_START);
    return PL_OK;
}

void job_queue_stop(struct job_queue *q)
{
    if (!q->running)
        return;
    pthread_mutex_lock(&q->mutex);
    q->ending = true;
    pthread_cond_signal(&q->cond);
    pthread_mutex_unlock(&q->mutex);
    pthread_join(q->thread, NULL);
    jobs_free(q->queue);
}

bool job_queue_reserve(struct job_queue *q, unsigned most)
{
    pthread_mutex_lock(&q->mutex);
    const bool room = q->queued < most && !q->ending;
    q->queued += room;
    pthread_mutex_unlock(&q->mutex);
    return room;
}

void job_queue_push(struct job_queue *q, struct job *job)
{
    struct job **end = &q->queue;
    pthread_mutex_lock(&q->mutex);
    while (*end)
        end = &(*end)->next;
    *end = job;
    pthread_cond_signal(&q->cond);
    pthread_mutex_unlock(&q->mutex);
}

void job_queue_wake(struct job_queue *q)
{
    pthread_mutex_lock(&q->mutex);
    q->woken = true;
    pthread_cond_signal(&q->cond);
    pthread_mutex_unlock(&q->mutex);
}

bool job_queue_wait(struct job_queue *q, struct job **out)
{
    pthread_mutex_lock(&q->mutex);
    while (!q->queue && !q->ending && !q->woken)
        pthread_cond_wait(&q->cond, &q->mutex);
    const bool runs = !q->ending;
    struct job *job = *out = runs ? q->queue : NULL;
    q->woken = false;
    if (job) {
        q->queue = job->next;
        q->queued--;
        job->next = NULL;
    }
    pthread_mutex_unlock(&q->mutex);
    return runs;
}
