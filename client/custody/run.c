/* What the keys of one command share: the vaults' status, the folder's files, and threads. */
#include "client/custody/custody.h"
#include "client/inventory/health.h"
#include "private/progress.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

void pl_run_begin(struct pl_run *out, struct pl_hsm *hsm)
{
    pl_hsm_refresh(hsm);
    pl_hsm_lock(hsm);
    *out = (struct pl_run){.hsm = hsm,
                           .anchor = hsm->anchor,
                           .place = hsm->place,
                           .places = hsm->places,
                           .lock = PTHREAD_MUTEX_INITIALIZER};
    pl_hsm_unlock(hsm, PL_OK);
}

void pl_run_end(struct pl_run *run)
{
    pl_store_index_free(&run->files);
    free(run->vault);
    free(run->claims);
}

/* ---- Vaults ---------------------------------------------------------------------------------- */

size_t pl_run_find(const struct pl_run *run, const uint8_t vault_id[static PL_ID_BYTES])
{
    size_t i = 0;
    while (i < run->places && memcmp(run->place[i].vault_id, vault_id, PL_ID_BYTES) != 0)
        i++;
    return i;
}

static pl_err probe(struct pl_run *run)
{
    if (!run->claims)
        run->claims = calloc(run->places + 1, sizeof(*run->claims));
    struct pl_vault_self *self PL_CLEANUP(pl_heap_cleanup) = calloc(run->places + 1, sizeof(*self));
    struct pl_round status PL_CLEANUP(pl_round_free) = {.vaults = pl_first_vaults(run->places),
                                                        .path = "/v1/status",
                                                        .as = PL_AS_OWNER,
                                                        .reusable = run->reuses_status,
                                                        .claims = run->claims,
                                                        .self = self,
                                                        .deadline_ms = pl_round_ms(run->hsm, 0),
                                                        .meanwhile = run->while_probing};
    PL_REQUIRE(run->claims && self, NO_MEMORY);
    PL_TRY(pl_round_get(&status, run->hsm, run->place, run->places));
    run->vault = calloc(run->places + 1, sizeof(*run->vault));
    PL_REQUIRE(run->vault, NO_MEMORY);
    for (size_t i = 0; i < run->places; i++) {
        struct pl_health_vault v = {0};
        const pl_err e = pl_vault_take_status(&v, status.answer[i]);
        run->vault[i].refusal = e == PL_OK ? NULL : e;
        pl_app_note_setback(run->hsm->app, status.answer[i]->error == PL_OK ? e : NULL);
        memcpy(run->vault[i].operator_id, self[i].operator_id, sizeof(self[i].operator_id));
        run->vault[i].witnessed = v.witnesses > 0;
        run->vault[i].answered = status.answer[i]->error == PL_OK;
        snprintf(run->vault[i].detail, PL_DETAIL_SIZE, "%s",
                 pl_hsm_result_detail(status.answer[i]));
    }
    return PL_OK;
}

pl_err pl_run_probe(struct pl_run *run)
{
    pthread_mutex_lock(&run->lock);
    const pl_err e = run->vault ? PL_OK : probe(run);
    pthread_mutex_unlock(&run->lock);
    return e;
}

/* ---- Files ----------------------------------------------------------------------------------- */

static pl_err note_blob(void *arg, const struct pl_store_entry *file)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    struct pl_run *run = arg;
    if (file->kind != PL_STORE_KEY || pl_file_read(&text, file->path, PL_DESCRIPTOR_MAX) != PL_OK ||
        pl_descriptor_read(&d, NULL, pl_wr_span(&text)) != PL_OK || d.type != PL_KEY_WRAPPED_BLOB)
        return PL_OK;
    const size_t i = pl_run_find(run, d.m.vaults.v->vault_id);
    if (i < run->places)
        run->blobs |= UINT64_C(1) << i;
    return PL_OK;
}

bool pl_run_has_blob(struct pl_run *run, const uint8_t vault_id[static PL_ID_BYTES])
{
    const size_t i = pl_run_find(run, vault_id);
    pthread_mutex_lock(&run->lock);
    if (!run->blobs_known && run->hsm->folder)
        (void)!pl_store_each(run->hsm->folder, note_blob, run);
    run->blobs_known = true;
    const bool has = i < run->places && run->blobs >> i & 1;
    pthread_mutex_unlock(&run->lock);
    return has;
}

/* ---- Every key ------------------------------------------------------------------------------- */

struct batch {
    struct pl_each_key *each;
    _Atomic size_t done;
    pthread_mutex_t lock; /* guards what follows */
    FILE *names;          /* one on each line */
    pl_err stopped;       /* why no further key is started; PL_OK while they are */
};

/* The names go to an unlinked file: memory stays constant, and a directory cannot be read reliably
 * while its files are being replaced. */
static pl_err open_spool(struct batch *b)
{
    char path[PL_HSM_PATH_SIZE];
    PL_TRY(pl_hsm_join(path, b->each->run->hsm->folder, "/names.XXXXXX"));
    int fd = mkostemp(path, O_CLOEXEC);
    if (fd >= 0)
        unlink(path);
    else /* the folder may be read-only */
        fd = memfd_create("names", MFD_CLOEXEC);
    b->names = fd >= 0 ? fdopen(fd, "w+") : NULL;
    if (fd >= 0 && !b->names)
        close(fd);
    return b->names ? PL_OK : pl_hsm_explain(pl_file_err(errno), "%s", path);
}

static bool is_unfinished(const char *folder, const struct pl_store_entry *file)
{
    char path[PL_HSM_PATH_SIZE];
    return (file->kind == PL_STORE_PENDING || file->kind == PL_STORE_JOURNAL) &&
           pl_store_path(path, folder, file->name, PL_STORE_KEY) == PL_OK && !pl_file_there(path);
}

static pl_err spool_name(void *arg, const struct pl_store_entry *file)
{
    struct batch *b = arg;
    const bool wanted = file->kind == PL_STORE_KEY ||
                        (b->each->with_pending && is_unfinished(b->each->run->hsm->folder, file));
    if (wanted && fprintf(b->names, "%s\n", file->name) > 0)
        b->each->total++;
    return PL_OK;
}

static pl_err list_names(struct batch *b)
{
    struct pl_run *run = b->each->run;
    PL_TRY(pl_store_each(run->hsm->folder, spool_name, b));
    PL_REQUIRE(!ferror(b->names) && fseek(b->names, 0, SEEK_SET) == 0, FILE_IO);
    return pl_store_index_read(&run->files, run->hsm->folder);
}

static bool take_name(struct batch *b, char out[static PL_HSM_NAME_MAX + 2], pl_err previous)
{
    pthread_mutex_lock(&b->lock);
    if (previous != PL_OK)
        b->stopped = previous;
    const bool taken = b->stopped == PL_OK && fgets(out, PL_HSM_NAME_MAX + 2, b->names);
    if (ferror(b->names))
        b->stopped = PL_FAIL(FILE_IO);
    pthread_mutex_unlock(&b->lock);
    if (taken)
        out[strcspn(out, "\n")] = '\0';
    return taken;
}

static void *work(void *arg)
{
    struct batch *b = arg;
    char name[PL_HSM_NAME_MAX + 2];
    for (pl_err e = PL_OK; take_name(b, name, e);) {
        e = b->each->job(b->each, name);
        if (b->each->doing)
            (void)pl_progress_tell(b->each->doing, ++b->done, b->each->total);
    }
    return NULL;
}

static pl_err run_batch(struct batch *b)
{
    if (!b->each->run->hsm->folder || b->each->jobs > PL_WORKERS_MAX)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "this needs a folder, and at most %d jobs",
                              PL_WORKERS_MAX);
    PL_TRY(open_spool(b));
    PL_TRY(list_names(b));
    pl_run_workers(b->each->jobs, b->each->total, work, b);
    if (b->each->doing)
        (void)pl_progress_tell(NULL, 0, 0);
    return pl_hsm_explain(b->stopped, "no further key was started; repeat the command");
}

pl_err pl_each_key_run(struct pl_each_key *each)
{
    struct batch b = {.each = each, .lock = PTHREAD_MUTEX_INITIALIZER, .stopped = PL_OK};
    const pl_err e = run_batch(&b);
    if (b.names)
        (void)fclose(b.names);
    return e;
}
