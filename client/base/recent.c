#include "client/base/recent.h"

#include <pthread.h>
#include <search.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>

enum { NODE_BYTES = 64 }; /* what the tree and the allocator add to an item */

struct item {
    uint8_t key[PL_RECENT_KEY_BYTES]; /* first, because the tree compares it */
    TAILQ_ENTRY(item) by_use;
    size_t n;
    uint8_t bytes[];
};

struct pl_recent {
    pthread_mutex_t lock;
    void *tree;
    TAILQ_HEAD(, item) by_use; /* the oldest first */
    size_t bytes, most_bytes;
};

static int by_key(const void *a, const void *b) { return memcmp(a, b, PL_RECENT_KEY_BYTES); }

static size_t cost_of(size_t n) { return sizeof(struct item) + NODE_BYTES + n; }

static struct item *find(struct pl_recent *r, const uint8_t *key)
{
    struct item **node = (struct item **)tfind(key, &r->tree, by_key);
    return node ? *node : NULL;
}

static void drop(struct pl_recent *r, struct item *e)
{
    if (!e)
        return;
    (void)tdelete(e, &r->tree, by_key);
    TAILQ_REMOVE(&r->by_use, e, by_use);
    r->bytes -= cost_of(e->n);
    pl_wipe(e->bytes, e->n);
    free(e);
}

struct pl_recent *pl_recent_new(size_t most_bytes)
{
    struct pl_recent *r = malloc(sizeof(*r));
    if (!r)
        return NULL;
    *r = (struct pl_recent){.lock = PTHREAD_MUTEX_INITIALIZER, .most_bytes = most_bytes};
    TAILQ_INIT(&r->by_use);
    return r;
}

void pl_recent_free(struct pl_recent *r)
{
    while (r && !TAILQ_EMPTY(&r->by_use))
        drop(r, TAILQ_FIRST(&r->by_use));
    free(r);
}

static struct item *item_of(const uint8_t *key, const struct pl_span *part, size_t parts)
{
    size_t n = 0;
    for (size_t i = 0; i < parts; i++)
        n += part[i].n;
    struct item *e = malloc(sizeof(*e) + n);
    if (!e)
        return NULL;
    struct pl_wr bytes = pl_wr_fixed(e->bytes, n);
    for (size_t i = 0; i < parts; i++)
        pl_wr_bytes(&bytes, part[i]);
    memcpy(e->key, key, sizeof(e->key));
    e->n = n;
    return e;
}

void pl_recent_put(struct pl_recent *r, const uint8_t key[static PL_RECENT_KEY_BYTES],
                   const struct pl_span *part, size_t parts)
{
    if (!r)
        return;
    struct item *e = item_of(key, part, parts);
    pthread_mutex_lock(&r->lock);
    drop(r, find(r, key));
    if (e && cost_of(e->n) <= r->most_bytes && tsearch(e, &r->tree, by_key)) {
        TAILQ_INSERT_TAIL(&r->by_use, e, by_use);
        r->bytes += cost_of(e->n);
        e = NULL;
    }
    while (r->bytes > r->most_bytes)
        drop(r, TAILQ_FIRST(&r->by_use));
    pthread_mutex_unlock(&r->lock);
    if (e)
        pl_wipe(e->bytes, e->n);
    free(e);
}

bool pl_recent_get(struct pl_wr *out, struct pl_recent *r,
                   const uint8_t key[static PL_RECENT_KEY_BYTES])
{
    if (!r)
        return false;
    pthread_mutex_lock(&r->lock);
    struct item *e = find(r, key);
    if (e) {
        TAILQ_REMOVE(&r->by_use, e, by_use);
        TAILQ_INSERT_TAIL(&r->by_use, e, by_use);
        pl_wr_bytes(out, pl_span(e->bytes, e->n));
    }
    pthread_mutex_unlock(&r->lock);
    return e && !out->bad;
}

void pl_recent_remove(struct pl_recent *r, const uint8_t key[static PL_RECENT_KEY_BYTES])
{
    if (!r)
        return;
    pthread_mutex_lock(&r->lock);
    drop(r, find(r, key));
    pthread_mutex_unlock(&r->lock);
}
