/* What anybody may read: the vault's status, identity, evidence, import key and schema. */
#include "unlock.h"

#include "api/api.h"
#include "crypto/lattice.h"

#include <string.h>

enum { SIGNATURE_WORK = 2 };

static void put_status(struct vaultd *vd, const struct pl_vault_status *s, bool locked,
                       struct pl_api_status *m)
{
    const struct pl_tee_self *tee = pl_tee_self(vd->tee);
    bool witnessed = vaultd_witnessed(vd);
    struct pl_interval now = vaultd_now(vd);
    const struct pl_quorum quorum = vd->config ? vd->config->quorum : (struct pl_quorum){0};
    *m = (struct pl_api_status){
        .has_cosigned_size = vd->witnesses.running,
        .cosigned_size = heads_size(vd),
        .epoch = vd->epoch,
        .labels = {vd->config ? vd->config->label : NULL, vd->config ? vd->config->labels : 0},
        .log_size = heads_size(vd), /* more would tell when a share is released */
        .memory = tee->host_readable ? PL_API_MEMORY_HOST_READABLE : PL_API_MEMORY_ENCRYPTED,
        .has_now_earliest = now.earliest_s > 0,
        .now_earliest = now.earliest_s,
        .has_now_latest = !witnessed && now.latest_s < INT64_MAX, /* nobody proved one */
        .now_latest = now.latest_s,
        .has_sealed_at = true,
        .sealed_at = vd->sealed_s,
        .sim = strncmp(tee->tee, "sim", 3) == 0,
        .state = !s->born      ? PL_API_VAULT_UNBORN
                 : locked      ? PL_API_VAULT_LOCKED
                 : s->draining ? PL_API_VAULT_DRAINING
                               : PL_API_VAULT_SERVING,
        .tee = tee->tee,
        .time = witnessed ? PL_API_TIME_WITNESSED : PL_API_TIME_HOST,
        .has_unlock = true,
        .unlock = vd->opened,
        .version = PL_VERSION,
        .has_witnesses = quorum.n > 0,
        .witnesses = quorum.n,
        .has_witnesses_lying = quorum.n > 0,
        .witnesses_lying = quorum.f,
        .has_witnesses_needed = quorum.n > 0,
        .witnesses_needed = quorum.w,
    };
    memcpy(m->config_root, s->config_root, sizeof(m->config_root));
    memcpy(m->vault_id, vd->self.vault_id, sizeof(m->vault_id));
}

pl_err serve_status(const struct routed *q, struct parked *p)
{
    struct vaultd *vd = q->w->vd;
    const struct client *cl = pl_conn_user(q->c);
    const bool post_quantum = q->query.n > 0;
    struct pl_vault_status s;
    struct pl_api_status m;
    struct health health;
    const enum pl_api_lock_cause cause = health_lock_cause(vd);
    pthread_mutex_lock(&vd->mutex);
    pl_vault_status(vd->vault, &s);
    pthread_mutex_unlock(&vd->mutex);
    put_status(vd, &s, cause != 0, &m);
    if (health_is_shown(vd, &cl->peer)) {
        health_read(&health, vd, &s, cause);
        m.has_health = true;
        m.health.v = &health.m;
        m.health.n = 1;
    }
    m.has_post_quantum_keys = m.has_post_quantum_required = post_quantum;
    m.post_quantum_keys = post_quantum && pl_has_post_quantum(q->w->env.crypto);
    m.post_quantum_required = post_quantum && vaultd_requires_post_quantum(vd);
    return pl_api_write_status(&p->body, &m);
}

pl_err serve_identity(const struct routed *q, struct parked *p)
{
    struct vaultd *vd = q->w->vd;
    struct pl_api_identity m = {.key_list = pl_wr_span(&vd->key_list)};
    memcpy(m.vault_id, vd->self.vault_id, sizeof(m.vault_id));
    return pl_api_write_identity(&p->body, &m);
}

pl_err serve_attestation(const struct routed *q, struct parked *p)
{
    struct vaultd *vd = q->w->vd;
    struct pl_api_attestation m = {0};
    memcpy(m.vault_id, vd->self.vault_id, sizeof(m.vault_id));
    pthread_mutex_lock(&vd->quote_mutex);
    m.certificate = pl_wr_span(&vd->leaf.der);
    pl_err e = pl_api_write_attestation(&p->body, &m);
    pthread_mutex_unlock(&vd->quote_mutex);
    return e;
}

pl_err serve_openapi(const struct routed *q, struct parked *p)
{
    (void)q;
    pl_wr_bytes(&p->body, vaultd_openapi());
    return pl_wr_end(&p->body);
}

bool vaultd_requires_post_quantum(struct vaultd *vd)
{
    pthread_mutex_lock(&vd->mutex);
    struct pl_config *config = pl_vault_config(vd->vault);
    const bool required = config && config->post_quantum;
    pl_config_put(config);
    pthread_mutex_unlock(&vd->mutex);
    return required;
}

/* A generation's import keys change only with the certificate, so their signature is kept. */
static pl_err sign_offer(struct worker *w, enum pl_offer offer, struct pl_offered offered)
{
    struct signed_offer *s = &w->offers[offer];
    const struct pl_own_generation *g = offered.generation;
    if (g && g->claim.number == s->generation && offered.not_after_s == s->not_after_s)
        return PL_OK;
    pl_wr_free(&s->key);
    *s = (struct signed_offer){.not_after_s = offered.not_after_s,
                               .key = pl_wr_heap(PL_CARRIER_MAX)};
    if (!g)
        return pl_import_key(&s->key, &w->env, offer);
    PL_TRY(pl_import_key_of(&s->key, &w->env, offer, offered));
    s->generation = g->claim.number;
    return PL_OK;
}

static pl_err write_offer(struct worker *w, struct pl_wr *body, enum pl_offer offer)
{
    struct vaultd *vd = w->vd;
    struct pl_wr leaf PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_RATLS_MAX);
    w->env.now = vaultd_now(vd);
    pthread_mutex_lock(&vd->quote_mutex);
    const struct pl_offered offered = vd->leaf.offered;
    pl_wr_bytes(&leaf, pl_wr_span(&vd->leaf.der));
    pthread_mutex_unlock(&vd->quote_mutex);
    PL_TRY(pl_wr_end(&leaf));
    PL_REQUIRE(offered.generation == pl_generation_newest(vd->keys), GENERATION_AWAITED);
    /* A certificate from before the time was known could name keys that outlast spent parcels. */
    PL_REQUIRE(!offered.generation || !vaultd_witnessed(vd) || vd->open, TIME_UNKNOWN);
    PL_TRY(sign_offer(w, offer, offered));
    const struct pl_api_import_offer m = {.certificate = pl_wr_span(&leaf),
                                          .import_key = pl_wr_span(&w->offers[offer].key),
                                          .key_list = pl_wr_span(&vd->key_list)};
    return pl_api_write_import_offer(body, &m);
}

pl_err serve_import_key(const struct routed *q, struct parked *p)
{
    struct vaultd *vd = q->w->vd;
    PL_REQUIRE(pl_generation_newest(vd->keys) || pl_conn_budget(q->c, SIGNATURE_WORK), PEER_BUDGET);
    if (!q->query.n)
        return write_offer(q->w, &p->body, PL_OFFER_X25519);
    return write_offer(q->w, &p->body,
                       vaultd_requires_post_quantum(vd) ? PL_OFFER_HYBRID_ONLY : PL_OFFER_HYBRID);
}

pl_err serve_unlock_status(const struct routed *q, struct parked *p)
{
    if (q->locked)
        return locked_status(q, &p->body);
    PL_REQUIRE(pl_conn_budget(q->c, SIGNATURE_WORK), PEER_BUDGET);
    return parts_status(q->w, &p->body);
}
