/* The evidence thread: it gets the TEE's quotes once the vault runs. Whatever waits when it turns
 * becomes leaves of one tree under one quote, so a device that takes half a second still serves
 * thousands of sessions. It renews the leaf certificate twice in its life. */
#include "vaultd.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { LEAF_DER_MAX = PL_RATLS_MAX };

/* ---- the leaf ---- */

struct making {
    struct pl_priv key; /* in locked memory */
    struct pl_pub pub;
    uint8_t spki[PL_SPKI_MAX], spki_sha256[32];
    size_t spki_n;
    struct pl_period valid;
    struct pl_generation_claim generation;
    _Alignas(max_align_t) uint8_t scratch[8192]; /* for deriving the import keys */
};

/* Before witnesses told the time there is only the host's clock, if it goes. Nobody is served then
 * but other vaults, which ask for cosignatures and look at no date. */
static pl_err when(const struct vaultd *vd, int64_t *out_s)
{
    pl_err e = vaultd_about(vd, out_s);
    if (e == PL_OK || !vaultd_witnessed(vd))
        return e;
    if (pl_clock_wall(out_s) != PL_OK)
        *out_s = PL_LEAF_BACKDATE_S;
    return PL_OK;
}

static pl_err make_key(struct vaultd *vd, struct pl_crypto *c, struct making *m)
{
    uint8_t seed[PL_P256_SEED_BYTES];
    pl_err e = pl_entropy(seed, sizeof(seed));
    m->key.type = m->pub.type = PL_PUB_P256;
    if (e == PL_OK)
        e = pl_p256_make(c, m->key.raw, m->pub.raw, seed);
    pl_wipe(seed, sizeof(seed));
    PL_TRY(e);
    m->spki_n = pl_pub_to_spki(m->spki, &m->pub);
    PL_TRY(when(vd, &m->valid.from_s));
    m->valid.from_s -= m->valid.from_s < PL_LEAF_BACKDATE_S ? m->valid.from_s : PL_LEAF_BACKDATE_S;
    m->valid.to_s = m->valid.from_s + PL_LEAF_LIFE_S - 1;
    return pl_sha256_one(c, m->spki_sha256, pl_span(m->spki, m->spki_n));
}

/* What the hardware signs with the key: configuration, vault, epoch, life. */
static pl_err put_claims(struct vaultd *vd, const struct making *m, struct pl_wr *w)
{
    struct pl_pleiad_claims p = {.epoch = vd->epoch,
                                 .not_before_s = m->valid.from_s,
                                 .not_after_s = m->valid.to_s,
                                 .generation = m->generation};
    memcpy(p.config_root, vd->config_root, sizeof(p.config_root));
    memcpy(p.vault_id, vd->self.vault_id, sizeof(p.vault_id));
    if (pl_operator_unlocks(vd->self.operator_id))
        memcpy(p.unlock, vd->self.operator_id, sizeof(p.unlock));
    pl_ratls_claims(w, m->spki_sha256, &p);
    return pl_wr_end(w);
}

static pl_err put_extensions(struct vaultd *vd, struct pl_crypto *c, const struct making *m,
                             struct pl_span claims, struct pl_wr *w)
{
    uint8_t report_data[PL_REPORT_DATA_BYTES];
    struct pl_wr quote PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_TEE_EVIDENCE_MAX);
    struct pl_wr proof PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LEAF_PROOF_BYTES);
    const struct pl_leaf leaf = {.epoch = vd->epoch, .not_after_s = m->valid.to_s};
    struct pl_leaf full = leaf;
    const enum pl_tee tee = pl_tee_parse(pl_span_str(pl_tee_self(vd->tee)->format));
    memcpy(full.spki_sha256, m->spki_sha256, sizeof(full.spki_sha256));
    PL_TRY(pl_ratls_report_data_for(c, tee, report_data, claims));
    PL_TRY(pl_tee_evidence(vd->tee, &quote, report_data, QUOTE_TIMEOUT_MS));
    pl_ratls_put_evidence(w, pl_wr_span(&quote), claims);
    if (!vd->opened) /* a locked vault has no identity to prove */
        return pl_wr_end(w);
    PL_TRY(pl_leaf_proof_make(c, &proof, pl_wr_span(&vd->key_list),
                              &vd->keys->use[PL_USE_ATTESTATION], &full));
    pl_ratls_put_extension(w, pl_leaf_oid(), pl_wr_span(&proof));
    return pl_wr_end(w);
}

static pl_err make_ctx(struct vaultd *vd, struct pl_crypto *c, const struct making *m,
                       struct pl_span der, struct pl_tls_ctx **out)
{
    const struct pl_tls_config cfg = {
        .server = true,
        .leaf = der,
        .key = &m->key,
        .ask_certificate = true,
        .issued = true,
        .now = vaultd_tls_now,
        .known = peers_known,
        .arg = vd,
    };
    return pl_tls_ctx_new(out, c, &cfg);
}

static pl_err make_leaf(struct vaultd *vd, struct pl_crypto *c, struct making *m, struct leaf *out)
{
    uint8_t claims_buf[PL_RATLS_CLAIMS_BYTES];
    struct pl_wr claims = pl_wr_fixed(claims_buf, sizeof(claims_buf));
    struct pl_wr ext PL_CLEANUP(pl_wr_free) = pl_wr_heap(LEAF_DER_MAX);
    char name[64]; /* a person who looks at the certificate sees "sim-sgx" in it, and whose time */
    struct pl_ratls_new n = {.name = name};
    snprintf(name, sizeof(name), "pleiad vault %s, %s time", pl_tee_self(vd->tee)->tee,
             vaultd_witnessed(vd) ? "witnessed" : "host's");
    PL_TRY(make_key(vd, c, m));
    struct pl_arena secrets = pl_arena(m->scratch, sizeof(m->scratch));
    const struct pl_env env = {.crypto = c, .keys = vd->keys, .secrets = &secrets};
    PL_TRY(pl_generation_claim(&m->generation, &out->offered, &env,
                               m->valid.from_s + PL_LEAF_BACKDATE_S));
    PL_TRY(put_claims(vd, m, &claims));
    PL_TRY(put_extensions(vd, c, m, pl_wr_span(&claims), &ext));
    PL_TRY(pl_entropy(n.serial, sizeof(n.serial)));
    n.valid = m->valid;
    n.extensions = pl_wr_span(&ext);
    out->der = pl_wr_heap(LEAF_DER_MAX);
    PL_TRY(pl_ratls_make(c, &out->der, &m->key, &n));
    out->not_after_s = m->valid.to_s;
    return make_ctx(vd, c, m, pl_wr_span(&out->der), &out->ctx);
}

/* The key exists in locked memory for as long as this takes; TLS keeps its own copy. `out` may be
 * NULL. */
static pl_err renew_and_sign(struct vaultd *vd, struct pl_crypto *c, struct pl_wr *out,
                             const char *typ, struct pl_span statement)
{
    struct pl_locked locked;
    struct leaf fresh = {0}, old;
    PL_TRY(pl_locked_map(&locked, sizeof(struct making)));
    struct making *m = (void *)locked.base;
    pthread_mutex_lock(&vd->tee_mutex);
    pl_err e = make_leaf(vd, c, m, &fresh);
    if (e == PL_OK && out)
        e = pl_signed_make(c, out, &m->key, typ, statement);
    pl_locked_unmap(&locked);
    if (e == PL_OK) {
        pthread_mutex_lock(&vd->quote_mutex);
        old = vd->leaf;
        vd->leaf = fresh;
        vd->leaf_changed = true;
        pthread_mutex_unlock(&vd->quote_mutex);
        fresh = old;
    }
    pthread_mutex_unlock(&vd->tee_mutex);
    pl_wr_free(&fresh.der);
    pl_tls_ctx_free(fresh.ctx);
    return e;
}

static pl_err renew_leaf(struct vaultd *vd, struct pl_crypto *c)
{
    return renew_and_sign(vd, c, NULL, NULL, (struct pl_span){0});
}

pl_err evidence_sign(struct vaultd *vd, struct pl_wr *out, const char *typ,
                     struct pl_span statement)
{
    return renew_and_sign(vd, vd->crypto, out, typ, statement);
}

void evidence_follow(struct vaultd *vd, struct pl_crypto *c)
{
    pthread_mutex_lock(&vd->quote_mutex);
    const bool is_current = vd->leaf.offered.generation == pl_generation_newest(vd->keys);
    pthread_mutex_unlock(&vd->quote_mutex);
    if (is_current)
        return;
    const pl_err e = renew_leaf(vd, c);
    if (e == PL_OK)
        vaultd_wake_main(vd);
    else
        pl_event_error("leaf-renewal", "retrying in a second", e);
}

/* ---- sessions ---- */

pl_err evidence_queue(struct vaultd *vd, struct job *job)
{
    const unsigned most = job->shown ? QUOTE_QUEUE : QUOTE_QUEUE_STRANGERS;
    pthread_mutex_lock(&vd->quote_mutex);
    bool room = vd->queued < most && !vd->ending;
    if (room) {
        job->next = NULL;
        *vd->queue_end = job;
        vd->queue_end = &job->next;
        vd->queued++;
        pthread_cond_signal(&vd->quote_cond);
    }
    pthread_mutex_unlock(&vd->quote_mutex);
    PL_REQUIRE(room, QUOTE_QUEUE_FULL);
    return PL_OK;
}

/* One quote for all of them. */
static pl_err quote_batch(struct vaultd *vd, struct pl_crypto *c, struct job *jobs,
                          struct pl_batch *batch)
{
    uint8_t report_data[PL_REPORT_DATA_BYTES];
    struct pl_wr quote PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_TEE_EVIDENCE_MAX);
    struct pl_batch_proof proof;
    uint32_t index;
    pl_batch_init(batch);
    for (struct job *j = jobs; j; j = j->next)
        PL_TRY(pl_batch_add(c, batch, j->binding, &index));
    PL_TRY(pl_batch_seal(c, batch, report_data));
    pthread_mutex_lock(&vd->tee_mutex);
    const pl_err e = pl_tee_evidence(vd->tee, &quote, report_data, QUOTE_TIMEOUT_MS);
    pthread_mutex_unlock(&vd->tee_mutex);
    PL_TRY(e);
    index = 0;
    for (struct job *j = jobs; j; j = j->next) {
        pl_batch_proof(batch, index++, &proof);
        PL_TRY(pl_session_write(&j->body, pl_wr_span(&quote), &proof));
    }
    return PL_OK;
}

/* ---- the thread ---- */

static struct job *wait_for_work(struct vaultd *vd, int64_t until_ms, bool *out_end)
{
    const struct timespec until = {until_ms / 1000, until_ms % 1000 * 1000000};
    pthread_mutex_lock(&vd->quote_mutex);
    while (!vd->queue && !vd->ending && pl_clock_mono_ms() < until_ms)
        pthread_cond_timedwait(&vd->quote_cond, &vd->quote_mutex, &until);
    struct job *jobs = vd->queue;
    vd->queue = NULL;
    vd->queue_end = &vd->queue;
    vd->queued = 0;
    *out_end = vd->ending;
    pthread_mutex_unlock(&vd->quote_mutex);
    return jobs;
}

static int64_t look_at_leaf(struct vaultd *vd, struct pl_crypto *c)
{
    int64_t now_s, next_ms = pl_clock_mono_ms() + PL_LEAF_LOOK_MS;
    pthread_mutex_lock(&vd->quote_mutex);
    const int64_t not_after_s = vd->leaf.not_after_s;
    pthread_mutex_unlock(&vd->quote_mutex);
    if (when(vd, &now_s) != PL_OK || !pl_leaf_is_old(not_after_s, now_s))
        return next_ms;
    pl_err e = renew_leaf(vd, c);
    if (e == PL_OK)
        vaultd_wake_main(vd);
    else
        pl_event_error("leaf-renewal", "retrying in 5 minutes", e);
    return e == PL_OK ? next_ms : next_ms + LEAF_AGAIN_MS;
}

static void *run(void *arg)
{
    struct vaultd *vd = arg;
    struct pl_crypto *c = NULL;
    struct pl_batch *batch = malloc(sizeof(*batch));
    int64_t look_at_ms = 0;
    bool ending = false;
    pl_err ready = batch ? pl_crypto_new(&c) : PL_FAIL(NO_MEMORY);
    while (!ending) {
        struct job *jobs = wait_for_work(vd, look_at_ms, &ending);
        if (jobs)
            jobs_done(vd, jobs, ready == PL_OK ? quote_batch(vd, c, jobs, batch) : ready);
        if (ready == PL_OK && !ending && pl_clock_mono_ms() >= look_at_ms)
            look_at_ms = look_at_leaf(vd, c);
    }
    free(batch);
    pl_crypto_free(c);
    return NULL;
}

pl_err evidence_leaf(struct vaultd *vd)
{
    pl_err e = renew_leaf(vd, vd->crypto);
    if (e != PL_OK)
        pl_event_error("evidence", pl_failure_detail(e), e);
    return e;
}

pl_err evidence_start(struct vaultd *vd)
{
    pthread_condattr_t attr;
    vd->queue_end = &vd->queue;
    if (vaultd_witnessed(vd)) /* the first one was made before anybody said the time */
        PL_TRY(evidence_leaf(vd));
    PL_REQUIRE(pthread_condattr_init(&attr) == 0, DAEMON_START);
    bool ok = pthread_condattr_setclock(&attr, CLOCK_MONOTONIC) == 0 &&
              pthread_cond_init(&vd->quote_cond, &attr) == 0;
    pthread_condattr_destroy(&attr);
    PL_REQUIRE(ok && pthread_create(&vd->evidence_thread, NULL, run, vd) == 0, DAEMON_START);
    return PL_OK;
}

static void end_thread(struct vaultd *vd)
{
    pthread_mutex_lock(&vd->quote_mutex);
    vd->ending = true;
    pthread_cond_signal(&vd->quote_cond);
    pthread_mutex_unlock(&vd->quote_mutex);
    pthread_join(vd->evidence_thread, NULL);
}

void evidence_stop(struct vaultd *vd)
{
    if (vd->evidence_thread)
        end_thread(vd);
    pl_wr_free(&vd->leaf.der);
    pl_tls_ctx_free(vd->leaf.ctx);
}
