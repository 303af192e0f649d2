/* The newest drill of each custodian. The statements are public and signed, so they are stored
 * unsealed in the vault's directory. They arrive rarely, so a worker writes them itself. */
#include "unlock.h"

#include <limits.h>
#include <stdio.h>

enum { DRILL_WORK = 16, FILE_BYTES = 160 * 1024 };

static pthread_mutex_t file = PTHREAD_MUTEX_INITIALIZER; /* orders the writers */

/* A file that cannot be read counts as empty, and the drills of former custodians are dropped. */
static pl_err store(struct pl_wr *out, struct worker *w, const struct pl_roster *roster,
                    const char *path, struct pl_span envelope)
{
    struct pl_wr stored PL_CLEANUP(pl_wr_free) = pl_wr_heap(FILE_BYTES);
    struct pl_drills drills = {0};
    if (pl_file_read(&stored, path, FILE_BYTES) == PL_OK)
        pl_drills_merge(&drills, w->env.crypto, roster, pl_wr_span(&stored), INT64_MAX);
    PL_TRY(pl_drills_add(&drills, w->env.crypto, roster, envelope, vaultd_now(w->vd).latest_s));
    PL_TRY(pl_drills_write(out, &drills));
    return pl_span_eq(pl_wr_span(out), pl_wr_span(&stored))
               ? PL_OK
               : pl_file_write(path, pl_wr_span(out), 0600, PL_FILE_REPLACE);
}

static pl_err put(struct pl_wr *out, struct worker *w, const char *path, struct pl_span envelope)
{
    struct vaultd *vd = w->vd;
    pthread_mutex_lock(&file);
    pthread_mutex_lock(&vd->mutex);
    struct pl_roster *roster = pl_vault_roster(vd->vault);
    pthread_mutex_unlock(&vd->mutex);
    const pl_err e = store(out, w, roster, path, envelope);
    pthread_mutex_lock(&vd->mutex);
    pl_roster_put(roster);
    pthread_mutex_unlock(&vd->mutex);
    pthread_mutex_unlock(&file);
    return e;
}

static void file_path(char out[static PATH_MAX], const struct vaultd *vd)
{
    snprintf(out, PATH_MAX, "%s/drills.json", vd->opt.dir);
}

pl_err serve_new_drill(const struct routed *q, struct parked *p)
{
    char path[PATH_MAX];
    PL_REQUIRE(pl_conn_budget(q->c, DRILL_WORK), PEER_BUDGET);
    file_path(path, q->w->vd);
    p->body = pl_wr_heap(FILE_BYTES);
    return put(&p->body, q->w, path, q->r->body);
}

pl_err serve_drills(const struct routed *q, struct parked *p)
{
    char path[PATH_MAX];
    PL_REQUIRE(pl_conn_budget(q->c, 1), PEER_BUDGET);
    file_path(path, q->w->vd);
    const pl_err e = pl_file_read(&p->body, path, FILE_BYTES);
    return pl_err_code(e) == PL_E_FILE_MISSING ? pl_drills_write(&p->body, &(struct pl_drills){0})
                                               : e;
}
