/* Concurrent changes share their reads of a mount's settings. A change never joins a read that is
 * already under way, so it sees whatever was written before it began. */
#include "client/kv/wrapped.h"

#include <stdlib.h>
#include <string.h>

/* Under kv->caches. A path has at most one read that runs, and one that waits for it. */
static struct pl_kv_shared_read **find(struct pl_kv *kv, const char *path, bool running)
{
    struct pl_kv_shared_read **at = &kv->shared_reads;
    while (*at && ((*at)->running != running || strcmp((*at)->path, path) != 0))
        at = &(*at)->next;
    return at;
}

/* Under kv->caches, which it releases meanwhile. */
static void perform(struct pl_kv_shared_read *r, struct pl_kv *kv)
{
    r->running = true;
    pthread_mutex_unlock(&kv->caches);
    pl_failure_keep(&r->failure, pl_kv_read(&r->entry, kv, r->path));
    pthread_mutex_lock(&kv->caches);
    *find(kv, r->path, true) = r->next;
    r->done = true;
    pthread_cond_broadcast(&r->changed);
    struct pl_kv_shared_read *following = *find(kv, r->path, false);
    if (following)
        pthread_cond_signal(&following->changed);
}

struct pl_kv_shared_read *pl_kv_read_shared(struct pl_kv *kv, const char *path)
{
    pthread_mutex_lock(&kv->caches);
    struct pl_kv_shared_read **at = find(kv, path, false);
    if (!*at && (*at = malloc(sizeof(**at))))
        **at = (struct pl_kv_shared_read){.path = path, .changed = PTHREAD_COND_INITIALIZER};
    struct pl_kv_shared_read *r = *at;
    if (r)
        r->references++;
    while (r && !r->done) {
        if (*find(kv, path, true))
            pthread_cond_wait(&r->changed, &kv->caches);
        else
            perform(r, kv);
    }
    pthread_mutex_unlock(&kv->caches);
    return r;
}

void pl_kv_shared_read_put(struct pl_kv_shared_read *r)
{
    if (!r || --r->references)
        return;
    pl_kv_entry_free(r->entry);
    pthread_cond_destroy(&r->changed);
    free(r);
}
