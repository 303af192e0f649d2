/* What anybody may read: the vault's status, identity, evidence, import key and schema. */
#include "unlock.h"

#include "api/api.h"
#include "crypto/lattice.h"

#include <string.h>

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

static pl_err write_status(struct worker *w, struct pl_wr *body, bool post_quantum)
{
    struct vaultd *vd = w->vd;
    struct pl_vault_status s;
    struct pl_api_status m;
    struct health health;
    const enum pl_api_lock_cause cause = health_lock_cause(vd);
    pthread_mutex_lock(&vd->mutex);
    pl_vault_status(vd->vault, &s);
    pthread_mutex_unlock(&vd->mutex);
    put_status(vd, &s, cause != 0, &m);
    if (w->shows_health) {
        health_read(&health, vd, &s, cause);
        m.has_health = true;
        m.health.v = &health.m;
        m.health.n = 1;
    }
    m.has_post_quantum_keys = m.has_post_quantum_required = post_quantum;
    m.post_quantum_keys = post_quantum && pl_has_post_quantum(w->env.crypto);
    m.post_quantum_required = post_quantum && vaultd_requires_post_quantum(vd);
    return pl_api_write_status(body, &m);
}

static pl_err read_status(struct worker *w, struct pl_wr *body)
{
    return write_status(w, body, false);
}

static pl_err read_post_quantum_status(struct worker *w, struct pl_wr *body)
{
    return write_status(w, body, true);
}

static pl_err read_identity(struct worker *w, struct pl_wr *body)
{
    struct vaultd *vd = w->vd;
    struct pl_api_identity m = {.key_list = pl_wr_span(&vd->key_list)};
    memcpy(m.vault_id, vd->self.vault_id, sizeof(m.vault_id));
    return pl_api_write_identity(body, &m);
}

static pl_err read_attestation(struct worker *w, struct pl_wr *body)
{
    struct vaultd *vd = w->vd;
    struct pl_api_attestation m = {0};
    memcpy(m.vault_id, vd->self.vault_id, sizeof(m.vault_id));
    pthread_mutex_lock(&vd->quote_mutex);
    m.certificate = pl_wr_span(&vd->leaf.der);
    pl_err e = pl_api_write_attestation(body, &m);
    pthread_mutex_unlock(&vd->quote_mutex);
    return e;
}

static pl_err read_openapi(struct worker *w, struct pl_wr *body)
{
    (void)w;
    pl_wr_bytes(body, vaultd_openapi());
    return pl_wr_end(body);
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

static pl_err read_import_key(struct worker *w, struct pl_wr *body)
{
    return write_offer(w, body, PL_OFFER_X25519);
}

static pl_err read_hybrid_import_key(struct worker *w, struct pl_wr *body)
{
    return write_offer(
        w, body, vaultd_requires_post_quantum(w->vd) ? PL_OFFER_HYBRID_ONLY : PL_OFFER_HYBRID);
}

static bool always(const struct vaultd *vd)
{
    (void)vd;
    return true;
}

static bool lacks_generation(const struct vaultd *vd) { return !pl_generation_newest(vd->keys); }

struct public_page {
    const char *path;
    pl_err (*read)(struct worker *w, struct pl_wr *body);
    bool (*signs)(const struct vaultd *vd); /* then its address pays for a request; NULL: never */
};

static const struct public_page *public_page_at(struct pl_span path)
{
    static const struct public_page pages[] = {
        {"/v1/status", read_status, NULL},
        {"/v1/identity", read_identity, NULL},
        {"/v1/attestation", read_attestation, NULL},
        {"/v1/import-key", read_import_key, lacks_generation},
        {UNLOCK_PATH, parts_status, always},
        {"/v1/openapi.json", read_openapi, NULL},
        {"/v1/status?post_quantum", read_post_quantum_status, NULL},
        {"/v1/import-key?hybrid", read_hybrid_import_key, lacks_generation},
    };
    for (size_t i = 0; i < sizeof(pages) / sizeof(*pages); i++)
        if (pl_span_is(path, pages[i].path))
            return &pages[i];
    return NULL;
}

bool public_read(struct pl_conn *c, uint32_t stream, const struct pl_request *r)
{
    struct worker *w = pl_worker_arg(pl_conn_worker(c));
    const struct public_page *page = public_page_at(r->path);
    if (!page)
        return false;
    const struct client *cl = pl_conn_user(c);
    w->shows_health =
        pl_features_have(r->features, PL_FEATURE_HEALTH) && health_is_shown(w->vd, &cl->peer);
    struct pl_wr body PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_NET_REQUEST_MAX);
    pl_err e = !pl_span_is(r->method, "GET")                                ? PL_FAIL(METHOD)
               : page->signs && page->signs(w->vd) && !pl_conn_budget(c, 2) ? PL_FAIL(PEER_BUDGET)
                                                                            : page->read(w, &body);
    if (e == PL_OK)
        send_body(w, pl_conn_id_of(c), stream, 200, false, pl_wr_span(&body));
    else
        answer_error(w, pl_conn_id_of(c), stream, e);
    return true;
}
