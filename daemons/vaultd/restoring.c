/* The routes that restore a backup, wholly or in part: see vault/backup/backup.h. */
#include "routes.h"

enum { SIGNED_WORK = 16, CONFIRM_STEPS = 256 };

static pl_err parse(void *out, enum pl_api_msg kind, struct worker *w, struct pl_span text)
{
    return pl_api_read(kind, out, &(struct pl_api_in){.body = text, .scratch = &w->secrets});
}

/* ---- Under vd->restore.mutex ----------------------------------------------------------------- */

static pl_err map_secrets(struct vaultd *vd)
{
    if (vd->restore.state.secrets)
        return PL_OK;
    PL_TRY(pl_locked_map(&vd->restore.locked, 2 * sizeof(*vd->restore.state.secrets)));
    vd->restore.state.secrets = (void *)vd->restore.locked.base;
    vd->restore.listed.pages.secrets = vd->restore.state.secrets + 1;
    return PL_OK;
}

static pl_err answer_status(const struct routed *q, struct parked *p)
{
    struct vaultd *vd = q->w->vd;
    pthread_mutex_lock(&vd->mutex);
    p->on.witnessed |= witnesses_cosigned(vd) < vd->unfrozen_size;
    const pl_err e = pl_restore_status(&p->body, &p->on.size, &vd->restore.state, vd->vault);
    pthread_mutex_unlock(&vd->mutex);
    return e;
}

static pl_err take_part(const struct routed *q, struct parked *p)
{
    struct worker *w = q->w;
    struct vaultd *vd = w->vd;
    struct pl_parts parts PL_CLEANUP(pl_parts_free) = {0};
    struct pl_api_restore_part m;
    struct pl_api_unlock_part sent;
    pl_conn_budget(q->c, SIGNED_WORK);
    PL_TRY(parse(&m, PL_API_restore_part, w, q->r->body));
    PL_TRY(parse(&sent, PL_API_unlock_part, w, m.part));
    PL_TRY(pl_parts_load(&parts, w->env.crypto, m.parts));
    pthread_mutex_lock(&vd->mutex);
    pl_err e = m.listed ? pl_listed_allowed(vd->vault, &parts, &sent)
                        : pl_restore_allowed(vd->vault, &parts, &sent);
    pthread_mutex_unlock(&vd->mutex);
    PL_TRY(e);
    if (m.listed) {
        PL_TRY(pl_listed_share(&vd->restore.listed, &w->env, &parts, &sent));
        return pl_listed_write_shares(&p->body, &vd->restore.listed);
    }
    PL_TRY(pl_restore_share(&vd->restore.state, &w->env, &parts, &sent));
    pthread_mutex_lock(&vd->mutex);
    e = pl_restore_begin(&vd->restore.state, vd->vault, &vd->log, w->env.now);
    pthread_mutex_unlock(&vd->mutex);
    return e == PL_OK ? answer_status(q, p) : e;
}

static pl_err commit_page(struct worker *w, struct pl_span body)
{
    struct vaultd *vd = w->vd;
    struct pl_restoring *r = &vd->restore.state;
    bool more;
    PL_TRY(pl_restore_page(&more, r, &w->env, body));
    const bool ends_batch = more;
    while (more) {
        PL_TRY(pl_restore_prepare(r, &w->env));
        pthread_mutex_lock(&vd->mutex);
        const pl_err e = pl_restore_commit(&more, r, vd->vault, &vd->log, w->env.now);
        pthread_mutex_unlock(&vd->mutex);
        PL_TRY(e);
    }
    if (ends_batch && r->chain.complete)
        pl_event(PL_LOG_INFO, "restored", "pages", pl_num(r->chain.pages), "keys",
                 pl_num(r->page.m.keys), NULL);
    return PL_OK;
}

static pl_err take_page(const struct routed *q, struct parked *p)
{
    const struct pl_page_chain *chain = &q->w->vd->restore.state.chain;
    const uint64_t pages = chain->pages;
    const pl_err e = commit_page(q->w, q->r->body);
    if (chain->pages == pages)
        pl_conn_budget(q->c, SIGNED_WORK);
    p->on.witnessed = chain->pages != pages && chain->complete;
    return e == PL_OK ? answer_status(q, p) : e;
}

static void lock_state(void *vaultd, bool takes)
{
    struct vaultd *vd = vaultd;
    if (takes)
        pthread_mutex_lock(&vd->mutex);
    else
        pthread_mutex_unlock(&vd->mutex);
}

static pl_err take_listed(const struct routed *q, struct parked *p)
{
    struct vaultd *vd = q->w->vd;
    const struct client *cl = pl_conn_user(q->c);
    struct pl_api_listed_request m;
    struct pl_listed_call call = {.env = &q->w->env,
                                  .peer = &cl->peer,
                                  .m = &m,
                                  .vault = vd->vault,
                                  .log = &vd->log,
                                  .lock = lock_state,
                                  .arg = vd};
    PL_TRY(parse(&m, PL_API_listed_request, q->w, q->r->body));
    const pl_err e = pl_listed_serve(&p->body, &call, &vd->restore.listed);
    if (e != PL_OK)
        pl_conn_budget(q->c, SIGNED_WORK);
    p->on.size = call.wait;
    p->on.witnessed = !m.has_page;
    return e;
}

/* ---- The rest -------------------------------------------------------------------------------- */

static pl_err in_turn(const struct routed *q, struct parked *p, route_handler *step)
{
    struct vaultd *vd = q->w->vd;
    pthread_mutex_lock(&vd->restore.mutex);
    pl_err e = map_secrets(vd);
    if (e == PL_OK)
        e = step(q, p);
    pthread_mutex_unlock(&vd->restore.mutex);
    return e;
}

pl_err serve_restore_status(const struct routed *q, struct parked *p)
{
    return in_turn(q, p, answer_status);
}

pl_err serve_restore_part(const struct routed *q, struct parked *p)
{
    return in_turn(q, p, take_part);
}

pl_err serve_restore_page(const struct routed *q, struct parked *p)
{
    return in_turn(q, p, take_page);
}

pl_err serve_restore_listed(const struct routed *q, struct parked *p)
{
    return in_turn(q, p, take_listed);
}

void restoring_upkeep(struct vaultd *vd, int64_t now_s)
{
    bool more = true;
    pl_err e = PL_OK;
    if (pthread_mutex_trylock(&vd->restore.mutex) == 0) {
        pl_listed_expire(&vd->restore.listed, now_s);
        pthread_mutex_unlock(&vd->restore.mutex);
    }
    for (int i = 0; more && e == PL_OK && i < CONFIRM_STEPS; i++) {
        pthread_mutex_lock(&vd->mutex);
        e = pl_restore_confirm(&more, &vd->unfrozen_size, vd->vault, &vd->log, vaultd_now(vd));
        pthread_mutex_unlock(&vd->mutex);
    }
    if (e != PL_OK && pl_err_code(e) != PL_E_LOG_FULL && pl_err_code(e) != PL_E_LOG_LOCKED)
        pl_event_error("restore-confirm", NULL, e);
}

void restoring_stop(struct vaultd *vd)
{
    pl_listed_close(&vd->restore.listed);
    pl_restoring_free(&vd->restore.listed.pages);
    pl_restoring_free(&vd->restore.state);
    pl_locked_unmap(&vd->restore.locked);
}
