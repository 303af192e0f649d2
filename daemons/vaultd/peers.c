/* Who a connection is. Its certificate's evidence is judged after the handshake and before the
 * first byte; it makes nobody a `tee` principal yet. That takes /v1/session: evidence over a value
 * of this very connection, from the same instance. */
#include "generation.h"

#include "api/api.h"
#include "daemons/common/expiry.h"
#include "vault/team/team.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A leaf that was judged, by its hash. */
struct verdict {
    uint8_t leaf_sha256[32];
    struct pl_claims claims;
    struct pl_trust_set *trust; /* only in vault_verdicts: a reference to the set that judged it */
};

static unsigned slot_of(const uint8_t *leaf_sha256)
{
    return (unsigned)(leaf_sha256[0] | leaf_sha256[1] << 8) % VERDICTS;
}

/* Evidence stays good for as long as all of it holds, and no longer. */
static bool recall(struct vaultd *vd, const uint8_t *leaf_sha256, struct pl_claims *out)
{
    struct pl_interval now = vaultd_now(vd);
    pthread_mutex_lock(&vd->verdict_mutex);
    const struct verdict *v = vd->verdicts[slot_of(leaf_sha256)];
    bool found = v && memcmp(v->leaf_sha256, leaf_sha256, 32) == 0;
    if (found)
        *out = v->claims;
    pthread_mutex_unlock(&vd->verdict_mutex);
    return found && now.earliest_s >= out->earliest_s && now.latest_s <= out->latest_s;
}

static void remember(struct vaultd *vd, const uint8_t *leaf_sha256, const struct pl_claims *claims)
{
    struct verdict *v = malloc(sizeof(*v)), *old;
    if (!v)
        return; /* it will be judged again */
    memcpy(v->leaf_sha256, leaf_sha256, 32);
    v->claims = *claims;
    pthread_mutex_lock(&vd->verdict_mutex);
    old = vd->verdicts[slot_of(leaf_sha256)];
    vd->verdicts[slot_of(leaf_sha256)] = v;
    pthread_mutex_unlock(&vd->verdict_mutex);
    free(old);
}

static void vault_verdict_free(struct verdict **v)
{
    pl_trust_free(*v ? (*v)->trust : NULL);
    free(*v);
}

void verdicts_free(struct vaultd *vd)
{
    for (unsigned i = 0; i < VAULT_VERDICTS; i++)
        vault_verdict_free(&vd->vault_verdicts[i]);
    for (unsigned i = 0; i < VERDICTS; i++)
        free(vd->verdicts[i]);
}

bool peers_known(void *arg, const uint8_t leaf_sha256[static 32])
{
    struct pl_claims claims;
    return recall(arg, leaf_sha256, &claims);
}

static pl_err claims_at(struct vaultd *vd, struct pl_crypto *c, struct pl_chain_cache *chains,
                        struct pl_claims *out, struct pl_span certificate, struct pl_interval now)
{
    struct pl_ratls cert;
    PL_TRY(pl_ratls_parse(c, &cert, certificate, PL_RATLS_CHANNEL));
    struct pl_trust_set *trust = pl_trust_hold(&vd->trust);
    const struct pl_verifier v = pl_trust_verifier(trust, c, chains, now);
    pl_err e = pl_ratls_verify(&v, out, &cert);
    pl_trust_free(trust);
    return e;
}

pl_err vaultd_claims(struct vaultd *vd, struct pl_crypto *c, struct pl_chain_cache *chains,
                     struct pl_claims *out, struct pl_span certificate)
{
    return claims_at(vd, c, chains, out, certificate, vaultd_now(vd));
}

pl_err vaultd_claims_early(struct vaultd *vd, struct pl_crypto *c, struct pl_claims *out,
                           struct pl_interval *out_now, struct pl_span certificate)
{
    const int64_t proved_s = vaultd_witnessed(vd) ? vaultd_now(vd).earliest_s : 0;
    *out_now = pl_clock_about(PL_TIME_HOST_SKEW_S);
    if (proved_s > 0 && (!witnesses_away(vd) || out_now->latest_s < proved_s))
        *out_now = vaultd_now(vd);
    return claims_at(vd, c, NULL, out, certificate, *out_now);
}

void peers_vault_line(void *arg, struct pl_vault_line *out, const uint8_t vault_id[static 32])
{
    lines_get(out, ((struct worker *)arg)->vd, vault_id);
}

/* A verdict counts only under the collateral that led to it, so that a key is never sealed to a
 * vault that newer collateral has revoked. */
static bool recall_vault(struct pl_claims *out, struct vaultd *vd, const struct verdict *wanted)
{
    const struct pl_interval now = vaultd_now(vd);
    bool found = false;
    pthread_mutex_lock(&vd->verdict_mutex);
    for (size_t i = 0; !found && i < VAULT_VERDICTS && vd->vault_verdicts[i]; i++) {
        const struct verdict *v = vd->vault_verdicts[i];
        found = v->trust == wanted->trust && memcmp(v->leaf_sha256, wanted->leaf_sha256, 32) == 0 &&
                now.earliest_s >= v->claims.earliest_s && now.latest_s <= v->claims.latest_s;
        if (found)
            *out = v->claims;
    }
    pthread_mutex_unlock(&vd->verdict_mutex);
    return found;
}

/* Each new key brings the same few certificates. */
pl_err peers_vault_claims(void *arg, struct pl_claims *out, struct pl_span certificate)
{
    struct worker *w = arg;
    struct vaultd *vd = w->vd;
    struct verdict *v PL_CLEANUP(vault_verdict_free) = malloc(sizeof(*v));
    PL_REQUIRE(v, NO_MEMORY);
    v->trust = pl_trust_hold(&vd->trust);
    PL_TRY(pl_sha256_one(w->env.crypto, v->leaf_sha256, certificate));
    if (recall_vault(out, vd, v))
        return PL_OK;
    PL_TRY(vaultd_claims(vd, w->env.crypto, &w->chains, out, certificate));
    v->claims = *out;
    pthread_mutex_lock(&vd->verdict_mutex);
    for (size_t i = 0; i < VAULT_VERDICTS; i++) { /* leaves the oldest in `v` */
        struct verdict *older = vd->vault_verdicts[i];
        vd->vault_verdicts[i] = v;
        v = older;
    }
    pthread_mutex_unlock(&vd->verdict_mutex);
    return PL_OK;
}

static struct worker *worker_of(struct pl_conn *c) { return pl_worker_arg(pl_conn_worker(c)); }

static struct pl_verifier verifier(struct worker *w, struct client *cl)
{
    pl_trust_free(cl->trust);
    cl->trust = pl_trust_hold(&w->vd->trust);
    struct pl_verifier v =
        pl_trust_verifier(cl->trust, w->env.crypto, &w->chains, vaultd_now(w->vd));
    /* Each key's profiles decide whether expired collateral will do; by default they refuse it. */
    v.grace_s = UINT32_MAX;
    return v;
}

/* A vault asks callers for no profile here: which programs may do what is each key's policy. */
static const struct pl_session_profiles any_program = {NULL, 0};

/* The leaf's evidence, from the cache first; new evidence costs the peer's budget. */
static pl_err judge(struct pl_conn *c, struct client *cl)
{
    struct worker *w = worker_of(c);
    const struct pl_tls_peer *peer = pl_conn_peer(c);
    struct pl_claims known;
    if (recall(w->vd, peer->leaf_sha256, &known))
        return pl_session_leaf_again(&cl->session, &known, vaultd_now(w->vd), any_program);
    PL_REQUIRE(peer->cert, SESSION_EXPIRED);
    PL_REQUIRE(pl_conn_budget(c, PL_WORK_EVIDENCE), PEER_BUDGET);
    struct pl_verifier v = verifier(w, cl);
    PL_TRY(pl_session_leaf(&cl->session, &v, peer->cert, any_program));
    remember(w->vd, peer->leaf_sha256, pl_session_leaf_claims(&cl->session));
    return PL_OK;
}

/* Whose CA this is, and whether anybody cares, is for the policies of keys. */
static pl_err judge_issued(struct pl_conn *c, struct client *cl)
{
    struct worker *w = worker_of(c);
    const struct pl_tls_peer *peer = pl_conn_peer(c);
    PL_REQUIRE(pl_conn_budget(c, PL_WORK_EVIDENCE), PEER_BUDGET);
    cl->issued = malloc(sizeof(*cl->issued));
    PL_REQUIRE(cl->issued, NO_MEMORY);
    struct pl_issued *i = cl->issued;
    PL_TRY(pl_issued_verify(i, w->env.crypto, peer->chain, peer->chained, vaultd_now(w->vd)));
    cl->not_after_s = i->valid.to_s;
    cl->certified =
        (struct pl_certified){(const uint8_t(*)[32])i->ca_sha256, i->cas, i->name, i->names};
    cl->peer.certified = &cl->certified;
    return PL_OK;
}

static void client_free(struct client *cl)
{
    free(cl ? cl->issued : NULL);
    pl_trust_free(cl ? cl->trust : NULL);
    free(cl);
}

static pl_err begin(struct pl_conn *c, struct client *cl)
{
    const struct pl_tls_peer *peer = pl_conn_peer(c);
    PL_TRY(pl_conn_begin_session(c, &cl->session));
    cl->peer.has_key = peer->present;
    cl->peer.post_quantum = peer->post_quantum;
    pl_conn_source(c, cl->peer.source);
    cl->not_after_s = peer->not_after_s;
    memcpy(cl->peer.spki_sha256, peer->spki_sha256, 32);
    memcpy(cl->peer.leaf_sha256, peer->leaf_sha256, 32);
    if (peer->chained)
        return judge_issued(c, cl);
    return peer->present && peer->evidence ? judge(c, cl) : PL_OK;
}

pl_err peers_established(struct pl_conn *c, bool *out_resumable)
{
    struct client *cl = calloc(1, sizeof(*cl));
    PL_REQUIRE(cl, NO_MEMORY);
    pl_err e = begin(c, cl);
    if (e != PL_OK) {
        client_free(cl);
        return e;
    }
    pl_conn_set_user(c, cl);
    *out_resumable = cl->peer.has_key && !cl->issued;
    return PL_OK;
}

void peers_closed(struct pl_conn *c, pl_err why)
{
    (void)why;
    client_free(pl_conn_user(c));
    pl_conn_set_user(c, NULL);
}

void peers_note_certificate(struct client *cl, uint64_t now_ms)
{
    enum { HOUR_MS = 3600 * 1000, CA_BYTES = 16, NAME_BYTES = 200 };
    const struct pl_claims *claims = cl->peer.claims;
    const struct pl_issued *issued = cl->issued;
    if (now_ms < cl->note_due_ms)
        return;
    cl->note_due_ms = now_ms + HOUR_MS;
    char name[PL_ISSUED_TEXT + 1];
    if (claims && claims->tee == PL_TEE_TPM) {
        pl_hex(name, pl_span(claims->platform_id, claims->platform_id_n));
        pl_callers_note(name, claims->certified_s);
    }
    /* Any CA can certify any name, so the name alone would let one caller hide another's date. */
    if (issued && issued->names > 0 && issued->cas > 0) {
        char ca[2 * CA_BYTES + 1];
        pl_hex(ca, pl_span(issued->ca_sha256[issued->cas - 1], CA_BYTES));
        snprintf(name, sizeof(name), "%.*s, CA %s",
                 (int)(issued->name[0].n < NAME_BYTES ? issued->name[0].n : NAME_BYTES),
                 (const char *)issued->name[0].p, ca);
        pl_callers_note_issued(name, issued->valid.from_s, issued->valid.to_s);
    }
}

/* ---- the session ---- */

/* The caller's evidence over this connection makes it a `tee` principal. */
static pl_err bind_caller(struct pl_conn *c, struct client *cl, const struct pl_api_session *m)
{
    struct worker *w = worker_of(c);
    struct pl_batch_proof proof;
    PL_REQUIRE(pl_conn_budget(c, PL_WORK_EVIDENCE), PEER_BUDGET);
    PL_TRY(pl_session_proof(&proof, m));
    struct pl_verifier v = verifier(w, cl);
    PL_TRY(pl_session_bind(&cl->session, &v, m->evidence, &proof, any_program));
    return pl_peer_claims(w->env.crypto, &cl->peer, pl_session_claims(&cl->session));
}

static pl_err queue_own(struct pl_conn *c, uint32_t stream, const struct client *cl)
{
    struct worker *w = worker_of(c);
    struct job *j = job_new(c, stream, PL_NET_REQUEST_MAX);
    PL_REQUIRE(j, NO_MEMORY);
    j->shown = cl->peer.claims != NULL;
    pl_err e = pl_session_own_binding(w->env.crypto, &cl->session, j->binding);
    if (e == PL_OK)
        e = evidence_queue(w->vd, j);
    if (e != PL_OK)
        jobs_free(j);
    return e;
}

static bool is_member(struct worker *w, const struct pl_peer *peer)
{
    pthread_mutex_lock(&w->vd->mutex);
    const struct pl_roster *roster = pl_chain_head(pl_vault_rosters(w->vd->vault));
    const bool found = roster && peer->has_key && pl_roster_by_key(roster, peer->spki_sha256);
    pthread_mutex_unlock(&w->vd->mutex);
    return found;
}

pl_err peers_session(struct pl_conn *c, uint32_t stream, struct pl_span body, char *out_pointer)
{
    struct worker *w = worker_of(c);
    struct client *cl = pl_conn_user(c);
    struct pl_api_session m;
    struct pl_api_in in = {.body = body, .scratch = &w->secrets};
    size_t mark = pl_arena_mark(&w->secrets);
    PL_TRY(pl_session_serve(&cl->session));
    pl_err e = pl_api_read_session(&m, &in);
    if (e != PL_OK)
        memcpy(out_pointer, in.pointer, PL_JSON_POINTER_MAX);
    if (e == PL_OK && m.has_evidence)
        e = bind_caller(c, cl, &m);
    pl_arena_release(&w->secrets, mark);
    PL_TRY(e);
    /* Strangers' evidence costs a quote: theirs to pay from the peer's budget. */
    PL_REQUIRE(cl->peer.claims || (is_member(w, &cl->peer) && pl_conn_session_budget(c)) ||
                   pl_conn_budget(c, PL_WORK_EVIDENCE),
               PEER_BUDGET);
    return queue_own(c, stream, cl);
}
