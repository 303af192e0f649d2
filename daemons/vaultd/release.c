/* POST /v1/unlock/request. Witnesses cosign only under their own roster, so the answer leaves only
 * if the roster that accepted the build was the current one. */
#include "unlock.h"

#include <stdlib.h>

static void request_free(struct pl_unlock_request **q)
{
    if (*q)
        pl_parts_free(&(*q)->parts);
    free(*q);
}

static pl_err verify(struct pl_unlock_request *out, struct worker *w, struct pl_span body)
{
    struct pl_trust_set *trust = pl_trust_hold(&w->vd->trust);
    const struct pl_verifier v = pl_trust_verifier(trust, w->env.crypto, &w->chains, w->env.now);
    const pl_err e = pl_unlock_request_read(out, &v, body);
    pl_trust_free(trust);
    return e;
}

static pl_err release(struct worker *w, const struct pl_unlock_request *q, struct parked *p)
{
    struct vaultd *vd = w->vd;
    pthread_mutex_lock(&vd->mutex);
    struct pl_roster *roster = pl_vault_roster(vd->vault);
    pthread_mutex_unlock(&vd->mutex);
    pl_err e = pl_peer_release(&p->body, &w->env, roster, q);
    p->on = (struct pl_wait){.witnessed = true,
                             .roster = roster ? roster->m.serial : 0,
                             .now = {0, vaultd_witnessed(vd) ? w->env.now.latest_s : INT64_MAX}};
    pthread_mutex_lock(&vd->mutex);
    if (e == PL_OK)
        e = pl_vault_released(vd->vault, &vd->log, &w->env, q, &p->on.size);
    pl_roster_put(roster);
    pthread_mutex_unlock(&vd->mutex);
    return e;
}

pl_err serve_release(const struct routed *q, struct parked *p)
{
    struct worker *w = q->w;
    char id[65];
    PL_REQUIRE(pl_conn_budget(q->c, PL_WORK_EVIDENCE), PEER_BUDGET);
    PL_REQUIRE(!witnesses_away(w->vd), WITNESSES_AWAY);
    struct pl_unlock_request *request PL_CLEANUP(request_free) = calloc(1, sizeof(*request));
    PL_REQUIRE(request, NO_MEMORY);
    w->env.now = vaultd_now(w->vd);
    PL_TRY(verify(request, w, q->r->body));
    PL_TRY(pl_entropy(w->env.entropy, sizeof(w->env.entropy)));
    const pl_err e = release(w, request, p);
    pl_wipe(w->env.entropy, sizeof(w->env.entropy));
    PL_TRY(e);
    pl_hex(id, PL_ARR(request->parts.m.vault_id));
    pl_event(PL_LOG_INFO, "part-released", "vault_id", id, NULL);
    witnesses_want(w->vd, p->on.size);
    return PL_OK;
}
