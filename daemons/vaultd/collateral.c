/* Keeps the trust set's memory in the log, so that a restart refuses what a reload would. Only the
 * main thread changes either. Any worker serves the collateral in force. */
#include "routes.h"

#include "vault/collateral.h"

#define ITEMS_BYTES ((size_t)PL_COLLATERAL_ITEMS * PL_COLLATERAL_ITEM_MAX)

static bool lists(struct pl_span items, const struct pl_logged_collateral *logged)
{
    for (struct pl_rd in = pl_rd(items); pl_rd_left(&in) > 0;)
        if (pl_span_eq(pl_rd_vec(&in, items.n), pl_span(logged->bytes, logged->n)))
            return true;
    return false;
}

/* Under the mutex. Nothing is dropped unless all that replaces it has been logged. */
static pl_err log_items(struct vaultd *vd, struct pl_span items, struct pl_interval now)
{
    pl_err e = PL_OK;
    for (struct pl_rd in = pl_rd(items); pl_rd_left(&in) > 0;) {
        const pl_err added =
            pl_vault_add_collateral(vd->vault, &vd->log, pl_rd_vec(&in, items.n), now);
        e = added == PL_OK ? e : added;
    }
    PL_TRY(e);
    for (const struct pl_logged_collateral *next, *old = pl_vault_collateral(vd->vault); old;
         old = next) {
        next = old->next;
        if (!lists(items, old))
            PL_TRY(pl_vault_drop_collateral(vd->vault, &vd->log, old->index, now));
    }
    return PL_OK;
}

void collateral_log(struct vaultd *vd)
{
    struct pl_wr items PL_CLEANUP(pl_wr_free) = pl_wr_heap(ITEMS_BYTES);
    if (!vd->config || witnesses_cosigned(vd) == 0 || vd->next)
        return;
    const struct pl_interval now = vaultd_now(vd);
    pl_err e = pl_trust_items(&items, vd->trust, now);
    pthread_mutex_lock(&vd->mutex);
    const uint64_t before = pl_store_appended(vd->store);
    if (e == PL_OK)
        e = log_items(vd, pl_wr_span(&items), now);
    const uint64_t size = pl_store_appended(vd->store);
    pthread_mutex_unlock(&vd->mutex);
    if (size > before)
        witnesses_want(vd, size);
    if (e != PL_OK)
        pl_event_error("collateral", "it is in force, but not logged", e);
}

pl_err collateral_recall(struct vaultd *vd)
{
    const char *bad = "";
    for (const struct pl_logged_collateral *i = pl_vault_collateral(vd->vault); i; i = i->next)
        PL_TRY(pl_trust_recall(vd->trust, vd->crypto, pl_span(i->bytes, i->n)));
    const pl_err e = pl_trust_resume(vd->trust, vd->crypto, &bad);
    if (pl_err_code(e) != PL_E_COLLATERAL_ROLLBACK)
        return e;
    pl_event_error("collateral", bad, e);
    return PL_OK;
}

pl_err serve_collateral(const struct routed *q, struct parked *p)
{
    struct pl_trust_set *trust = pl_trust_hold(&q->w->vd->trust);
    const pl_err e = pl_trust_serve(&p->body, trust);
    pl_trust_free(trust);
    p->type = "application/octet-stream";
    return e;
}
