#include "platform/store/generation.h"
#include "platform/store/internal.h"

#include <errno.h>

void pl_store_pause_readers(struct pl_store *s) { PL_ASSERT(pthread_mutex_lock(&s->reading) == 0); }

void pl_store_resume_readers(struct pl_store *s)
{
    PL_ASSERT(pthread_mutex_unlock(&s->reading) == 0);
}

void pl_store_lock(struct pl_store *s, pl_err why)
{
    PL_ASSERT(pthread_mutex_lock(&s->mutex) == 0);
    s->error = s->error == PL_OK ? why : s->error;
    s->stalled = false;
    atomic_store(&s->state, PL_STORE_LOCKED);
    PL_ASSERT(pthread_cond_broadcast(&s->done) == 0);
    PL_ASSERT(pthread_mutex_unlock(&s->mutex) == 0);
}

pl_err pl_generation_settle(struct pl_store_dir *d, const struct pl_vault_root *root)
{
    char name[NAME_BYTES];
    struct names names;
    if (!root->generation.number)
        return PL_OK;
    PL_TRY(pl_dir_names(d, &names));
    if (names.newest >= root->generation.index)
        return PL_OK;
    pl_snapshot_name(name, root->generation.index);
    const int r = d->io->rename(d->io->ctx, d->fd, SNAPSHOT_NEW, name);
    PL_REQUIRE(r != -ENOENT, GENERATION_SNAPSHOT);
    return r < 0 ? pl_io_failed(NULL, SNAPSHOT_NEW, r) : pl_sync_names(d);
}

/* A checkpoint that was requested earlier may still add an entry. */
static pl_err drain(struct pl_log_end *out, struct pl_store *s)
{
    PL_ASSERT(pthread_mutex_lock(&s->mutex) == 0);
    while ((s->cut_wanted || pl_store_durable(s) < s->appended) &&
           pl_store_state(s) == PL_STORE_RUNNING)
        PL_ASSERT(pthread_cond_wait(&s->done, &s->mutex) == 0);
    *out = s->end;
    PL_ASSERT(pthread_mutex_unlock(&s->mutex) == 0);
    PL_REQUIRE(pl_store_state(s) == PL_STORE_RUNNING, LOG_LOCKED);
    return PL_OK;
}

/* A full root gives up its oldest log secret rather than the new one. The files under that secret
 * are then reported as damaged until they are archived, but they stop no start. */
static pl_err add_secrets(struct pl_store *s, struct pl_vault_root *root, int64_t now_s)
{
    struct pl_root_generation *g = &root->generation;
    struct pl_log_secret *last = &root->log[PL_LOG_SECRETS_MAX - 1];
    const uint64_t oldest = last->from;
    memmove(root->log + 1, root->log, sizeof(root->log) - sizeof(*root->log));
    memmove(g->secret + 1, g->secret, sizeof(g->secret) - sizeof(*g->secret));
    last->from = oldest ? oldest : last->from;
    root->log[0] = (struct pl_log_secret){.from = g->epoch, .made_s = now_s};
    PL_TRY(pl_store_draw(s, root->log[0].secret, sizeof(root->log[0].secret)));
    return pl_store_draw(s, g->secret[0], sizeof(g->secret[0]));
}

pl_err pl_store_begin_generation(struct pl_store *s, const struct pl_store_generation *how)
{
    struct pl_vault_root *root = how->root;
    uint8_t salt[PL_EPOCH_SALT_BYTES];
    struct pl_store_mark mark;
    struct pl_log_end end;
    PL_ASSERT(root == s->root && how->roster_serial > 0);
    PL_TRY(drain(&end, s));
    /* Whoever invents a root and its log chooses these numbers, and must not make one wrap. */
    PL_REQUIRE(root->generation.number < INT64_MAX && end.epoch < INT64_MAX, ROOT_FORMAT);
    pl_store_mark(s, &mark);
    root->generation.number++;
    root->generation.flags = how->flags;
    root->generation.index = mark.index;
    root->generation.epoch = end.epoch + 1;
    atomic_store(&s->least_epoch, root->generation.epoch);
    root->roster_serial = how->roster_serial;
    memcpy(root->roster_basis, how->roster_basis, sizeof(root->roster_basis));
    PL_TRY(add_secrets(s, root, how->now_s));
    PL_TRY(pl_store_draw(s, salt, sizeof(salt)));
    PL_TRY(pl_snapshot_store(s, &mark, how->pull, how->ctx, true));
    PL_TRY(pl_store_root_reseal(s->dir, root, how->seal_key, salt, how->sealer));
    PL_TRY(how->sealed(how->ctx));
    PL_TRY(pl_generation_settle(s->dir, root));
    pl_snapshots_prune(s);
    return PL_OK;
}
