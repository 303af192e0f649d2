/* The routes that take a backup and rehearse one: see vault/backup/backup.h. */
#include "policy/team/annex.h"
#include "routes.h"

#include <stdlib.h>
#include <string.h>

enum { SIGNED_WORK = 16 };

static void wipe_entropy(struct worker **w) { pl_wipe((*w)->env.entropy, PL_TURN_ENTROPY); }

static pl_err parse(void *out, enum pl_api_msg kind, struct worker *w, struct pl_span text)
{
    return pl_api_read(kind, out, &(struct pl_api_in){.body = text, .scratch = &w->secrets});
}

pl_err serve_backup(const struct routed *q, struct parked *p)
{
    struct worker *w PL_CLEANUP(wipe_entropy) = q->w;
    struct vaultd *vd = w->vd;
    const struct client *cl = pl_conn_user(q->c);
    struct pl_api_backup_request m;
    struct pl_backup_call call = {.env = &w->env,
                                  .peer = &cl->peer,
                                  .m = &m,
                                  .log_secret = vd->root->log[0].secret,
                                  .holds = &vd->backup_holds,
                                  .key_list = pl_wr_span(&vd->key_list)};
    PL_TRY(parse(&m, PL_API_backup_request, w, q->r->body));
    PL_REQUIRE(!witnesses_away(vd), WITNESSES_AWAY);
    PL_TRY(vaultd_about(vd, &call.now_s));
    PL_TRY(pl_entropy(w->env.entropy, sizeof(w->env.entropy)));
    pl_err e = pl_backup_prepare(&call);
    pthread_mutex_lock(&vd->mutex);
    if (e == PL_OK)
        e = pl_backup_collect(&call, vd->vault);
    pthread_mutex_unlock(&vd->mutex);
    if (e == PL_OK)
        e = pl_backup_write(&call, &p->body);
    pthread_mutex_lock(&vd->mutex);
    e = pl_backup_end(&call, vd->vault, &vd->log, e);
    pthread_mutex_unlock(&vd->mutex);
    p->on.size = call.wait;
    p->on.roster = call.roster_serial;
    p->on.witnessed = true;
    if (!m.has_after || e != PL_OK)
        pl_conn_budget(q->c, SIGNED_WORK);
    if (!m.has_after && e == PL_OK)
        pl_event(PL_LOG_INFO, "backup", "entries", pl_num(call.wait), NULL);
    return e;
}

/* The answer does not wait for witnesses: a receipt that is undone only causes a warning. */
pl_err serve_receipt(const struct routed *q, struct parked *p)
{
    struct worker *w = q->w;
    struct vaultd *vd = w->vd;
    const struct client *cl = pl_conn_user(q->c);
    struct pl_api_backup_receipt m;
    struct pl_stored_backup stored;
    PL_TRY(parse(&m, PL_API_backup_receipt, w, q->r->body));
    pl_conn_budget(q->c, SIGNED_WORK);
    PL_TRY(pl_backup_receipt_read(&stored, &w->env, &cl->peer, &m));
    pthread_mutex_lock(&vd->mutex);
    const pl_err e = pl_backup_receipt_log(&p->on.size, vd->vault, &vd->log, &stored, w->env.now);
    if (e == PL_OK)
        pl_vault_note_replaced(vd->vault, stored.caller, m.replaced);
    pthread_mutex_unlock(&vd->mutex);
    PL_TRY(e);
    pl_wr_str(&p->body, "{}");
    return pl_wr_end(&p->body);
}

/* A vault without witnesses can neither be repaired nor give a backup, so it counts as absent. */
pl_err serve_changes(const struct routed *q, struct parked *p)
{
    const struct worker *w = q->w;
    const struct client *cl = pl_conn_user(q->c);
    struct pl_api_changes m = {0};
    PL_REQUIRE(!witnesses_away(w->vd), WITNESSES_AWAY);
    pthread_mutex_lock(&w->vd->mutex);
    const pl_err e = pl_vault_changes(&m, w->vd->vault, &cl->peer);
    pthread_mutex_unlock(&w->vd->mutex);
    m.has_keys_changed = true;
    return e == PL_OK ? pl_api_write_changes(&p->body, &m) : e;
}

static pl_err rehearse(const struct routed *q, struct parked *p)
{
    struct worker *w = q->w;
    struct vaultd *vd = w->vd;
    const struct client *cl = pl_conn_user(q->c);
    struct pl_api_backup_rehearsal m;
    struct pl_rehearsal call = {
        .env = &w->env, .peer = &cl->peer, .m = &m, .log_secret = vd->root->log[0].secret};
    PL_TRY(parse(&m, PL_API_backup_rehearsal, w, q->r->body));
    PL_TRY(pl_rehearsal_prepare(&call));
    pthread_mutex_lock(&vd->mutex);
    pl_err e = pl_rehearsal_begin(&call, vd->vault, &vd->rehearsals);
    pthread_mutex_unlock(&vd->mutex);
    PL_TRY(e);
    e = pl_rehearsal_run(&call, &p->body);
    pthread_mutex_lock(&vd->mutex);
    pl_rehearsal_end(&call, &vd->rehearsals);
    pthread_mutex_unlock(&vd->mutex);
    return e;
}

pl_err serve_rehearsal(const struct routed *q, struct parked *p)
{
    const pl_err e = rehearse(q, p);
    pl_conn_budget(q->c, e == PL_OK ? 0 : SIGNED_WORK);
    return e;
}

void backup_upkeep(struct vaultd *vd)
{
    int64_t now_s;
    if (vaultd_about(vd, &now_s) != PL_OK)
        now_s = INT64_MAX;
    pthread_mutex_lock(&vd->mutex);
    pl_backup_holds_expire(&vd->backup_holds, now_s);
    pthread_mutex_unlock(&vd->mutex);
    restoring_upkeep(vd, now_s);
}

void backup_stop(struct vaultd *vd)
{
    restoring_stop(vd);
    pl_backup_holds_expire(&vd->backup_holds, INT64_MAX);
    pl_open_batches_free(&vd->rehearsals);
}
