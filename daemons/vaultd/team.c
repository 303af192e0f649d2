/* A team's rosters on the network: clients read and deliver them, and vaults that witness each
 * other pass them on (vault/team.h). A vault does all of this before it serves, too. */
#include "policy/annex.h"
#include "generation.h"

#include <stdio.h>
#include <string.h>

enum { CHAIN_BYTES = 768 * 1024, ROSTER_WORK = 16, STATUS_DIFFERS = 412 };

static const char query_name[] = "?roster=";

/* Whether `text` starts with `prefix`, which is then removed. */
static bool skip(struct pl_span *text, const char *prefix)
{
    const size_t n = strlen(prefix);
    if (text->n < n || memcmp(text->p, prefix, n) != 0)
        return false;
    *text = pl_span_sub(*text, n, text->n - n);
    return true;
}

uint64_t team_newest(struct vaultd *vd, uint8_t out_sha256[static 32])
{
    pthread_mutex_lock(&vd->mutex);
    const struct pl_roster *r = pl_chain_head(pl_vault_rosters(vd->vault));
    const uint64_t serial = r ? r->m.serial : 0;
    if (r)
        memcpy(out_sha256, r->sha256, sizeof(r->sha256));
    pthread_mutex_unlock(&vd->mutex);
    return serial;
}

/* Appends the roster that follows this serial, if there is one. */
static void put_next(struct pl_wr *out, struct vaultd *vd, uint64_t serial)
{
    pthread_mutex_lock(&vd->mutex);
    const struct pl_chain *chain = pl_vault_rosters(vd->vault);
    const size_t at = pl_chain_from(chain, serial + 1);
    if (at < chain->n)
        pl_wr_bytes(out, chain->roster[at]->whole);
    pthread_mutex_unlock(&vd->mutex);
}

void team_start(struct vaultd *vd)
{
    uint8_t digest[32];
    atomic_store(&vd->roster_serial, team_newest(vd, digest));
}

/* *out_wait entries make it durable. */
static pl_err adopt(struct vaultd *vd, struct pl_crypto *c, struct pl_span text, uint64_t *out_wait)
{
    struct pl_roster *r;
    PL_TRY(pl_roster_load(&r, c, text, NULL));
    const uint64_t serial = r->m.serial;
    struct generation_job job = {.vd = vd, .c = c};
    pl_err e = generation_prepare(&job, r);
    pthread_mutex_lock(&vd->mutex);
    e = e == PL_OK ? pl_vault_adopt_roster(vd->vault, c, &vd->log, r, vaultd_now(vd)) : e;
    const bool is_new = e == PL_OK && atomic_exchange(&vd->roster_serial, serial) != serial;
    e = e == PL_OK ? generation_begin(&job) : e;
    *out_wait = pl_vault_roster_wait(vd->vault);
    pl_roster_put(r);
    pthread_mutex_unlock(&vd->mutex);
    generation_end(&job);
    if (!is_new || e != PL_OK)
        return e;
    pl_event(PL_LOG_INFO, "roster", "serial", pl_num(serial), NULL);
    witnesses_want(vd, *out_wait); /* which passes it on */
    return PL_OK;
}

/* ---- Clients --------------------------------------------------------------------------------- */

pl_err serve_new_roster(const struct routed *q, struct parked *p)
{
    struct worker *w = q->w;
    PL_REQUIRE(pl_conn_budget(q->c, ROSTER_WORK), PEER_BUDGET);
    PL_TRY(adopt(w->vd, w->env.crypto, q->r->body, &p->on.size));
    return pl_api_write_roster_status(
        &p->body, &(struct pl_api_roster_status){.serial = atomic_load(&w->vd->roster_serial)});
}

pl_err serve_rosters(const struct routed *q, struct parked *p)
{
    struct vaultd *vd = q->w->vd;
    uint64_t serial;
    PL_REQUIRE(pl_undecimal(&serial, q->argument) == PL_OK, NO_ROUTE);
    PL_REQUIRE(pl_conn_budget(q->c, 0), PEER_BUDGET);
    pthread_mutex_lock(&vd->mutex);
    const struct pl_chain *chain = pl_vault_rosters(vd->vault);
    const size_t at = pl_chain_from(chain, serial);
    const pl_err e = chain->n
                         ? pl_chain_write(&p->body, chain, at < chain->n ? at : at - 1, CHAIN_BYTES)
                         : PL_FAIL(ROSTER_NONE);
    p->on.size = pl_vault_roster_wait(vd->vault);
    pthread_mutex_unlock(&vd->mutex);
    pl_conn_budget(q->c, (unsigned)(p->body.n >> 16));
    return e;
}

/* A client asks for the empty annex to learn whether this build supports annexes. */
pl_err serve_annex(const struct routed *q, struct parked *p)
{
    const struct worker *w = q->w;
    uint8_t digest[32], empty[32];
    PL_REQUIRE(pl_unhex(digest, sizeof(digest), q->argument) == PL_OK, NO_ROUTE);
    PL_REQUIRE(pl_conn_budget(q->c, 0), PEER_BUDGET);
    PL_TRY(pl_annex_digest(w->env.crypto, empty, PL_LIT(PL_ANNEX_EMPTY)));
    pthread_mutex_lock(&w->vd->mutex);
    pl_wr_bytes(&p->body, memcmp(digest, empty, sizeof(empty)) == 0
                              ? PL_LIT(PL_ANNEX_EMPTY)
                              : pl_annex_find(pl_vault_rosters(w->vd->vault), digest));
    pthread_mutex_unlock(&w->vd->mutex);
    PL_TRY(pl_wr_end(&p->body));
    PL_REQUIRE(p->body.n > 0, ROSTER_NONE);
    return PL_OK;
}

pl_err serve_config(const struct routed *q, struct parked *p)
{
    const struct vaultd *vd = q->w->vd;
    PL_REQUIRE(vd->config && vd->config->authority.is_team, METHOD);
    pl_wr_bytes(&p->body, vd->config->text);
    return pl_wr_end(&p->body);
}

/* ---- Witnesses ------------------------------------------------------------------------------- */

bool team_configures(const struct vaultd *vd)
{
    return (vd->config && vd->config->authority.is_team) ||
           (vd->next && vd->next->authority.is_team);
}

pl_err team_claim(struct vaultd *vd, struct pl_crypto *c, struct team_claim *claim,
                  const struct pl_head *head)
{
    uint8_t digest[32], signature[PL_ROSTER_CLAIM_BYTES];
    char text[PL_B64U_LEN(PL_ROSTER_CLAIM_BYTES) + 1];
    const uint64_t serial = team_configures(vd) ? team_newest(vd, digest) : 0;
    if (serial == claim->serial && head->size == claim->size)
        return PL_OK;
    claim->query[0] = '\0';
    if (serial) {
        const struct pl_own_generation *g = pl_generation_newest(vd->keys);
        PL_TRY(pl_roster_claim_sign(c, signature, g ? &g->key : &vd->keys->use[PL_USE_LOG], digest,
                                    head));
        pl_b64u(text, PL_ARR(signature));
        snprintf(claim->query, sizeof(claim->query), "%s%llu.%s", query_name,
                 (unsigned long long)serial, text);
    }
    claim->serial = serial;
    claim->size = head->size;
    return PL_OK;
}

/* The key that signs the requester's claims. False if this vault has not verified it. */
static bool claimant(struct pl_pub *out, struct vaultd *vd, const struct pl_note_key *log,
                     uint64_t generation)
{
    struct pl_vault_line line;
    uint8_t id[32];
    if (!pl_generation_newest(vd->keys)) {
        *out = (struct pl_pub){.type = PL_PUB_ED25519};
        memcpy(out->raw, log->pub, PL_ED25519_PUB_BYTES);
        return true;
    }
    if (!vault_of_log(id, log))
        return false;
    lines_get(&line, vd, id);
    out->type = PL_PUB_P256;
    memcpy(out->raw, line.key, sizeof(out->raw));
    if (line.verified && generation_tag(line.key) == generation)
        return true;
    lines_suspect(vd, id);
    return false;
}

bool team_differs(struct worker *w, struct pl_span query, const struct pl_cosign *x,
                  struct parked *p)
{
    struct pl_wr next PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_ROSTER_BYTES);
    const size_t digits = PL_B64U_LEN(PL_ROSTER_CLAIM_BYTES);
    uint8_t digest[32], claim[PL_ROSTER_CLAIM_BYTES];
    const uint64_t generation = countersign_asked(&query);
    struct pl_pub key;
    uint64_t theirs = 0;
    if (!team_configures(w->vd))
        return false;
    const uint64_t ours = team_newest(w->vd, digest);
    if (!skip(&query, query_name) || query.n < digits + 2 ||
        pl_undecimal(&theirs, pl_span(query.p, query.n - digits - 1)) != PL_OK ||
        pl_unb64u_exact(claim, sizeof(claim), pl_span_sub(query, query.n - digits, digits)) !=
            PL_OK)
        theirs = 0;
    if (theirs == ours && !claimant(&key, w->vd, x->log.keys, generation)) {
        p->status = pl_code_http(PL_E_GENERATION_AWAITED);
        pl_wr_str(&p->body, pl_code_name(PL_E_GENERATION_AWAITED));
        return true;
    }
    if (theirs == ours && (ours == 0 || pl_roster_claim_holds(w->env.crypto, claim, &key, digest,
                                                              &x->r.checkpoint.head)))
        return false;
    if (theirs < ours)
        put_next(&next, w->vd, theirs);
    p->status = STATUS_DIFFERS;
    p->type = NULL;
    (void)!pl_api_write_roster_status(
        &p->body, &(struct pl_api_roster_status){
                      .has_next = next.n > 0, .next = pl_wr_span(&next), .serial = ours});
    return true;
}

bool team_is_answer(const struct pl_response *a) { return a->status == STATUS_DIFFERS; }

pl_err team_catch_up(struct vaultd *vd, struct pl_crypto *c, struct pl_span answer,
                     struct pl_wr *out_theirs)
{
    _Alignas(max_align_t) uint8_t mem[64];
    struct pl_arena scratch = pl_arena(mem, sizeof(mem));
    struct pl_api_in in = {.body = answer, .scratch = &scratch};
    struct pl_api_roster_status m;
    uint64_t wait;
    PL_TRY(pl_api_read_roster_status(&m, &in));
    /* The answer to another request may have brought the same or a later one meanwhile. */
    if (m.has_next && m.serial > atomic_load(&vd->roster_serial))
        return adopt(vd, c, m.next, &wait);
    if (m.has_next)
        return PL_OK;
    put_next(out_theirs, vd, m.serial);
    PL_REQUIRE(out_theirs->n > 0, ROSTER_FORK);
    return pl_wr_end(out_theirs);
}

/* A locked log can have no round, and keeps no change beyond the restart that it needs. */
bool team_awaits_round(struct vaultd *vd, const struct pl_turn *t)
{
    if (!pl_wait_roster(t) || pl_store_state(vd->store) == PL_STORE_LOCKED)
        return false;
    const struct pl_known k = vaultd_known(vd);
    pthread_mutex_lock(&vd->mutex);
    pl_wait_suspend(&vd->witnesses.looks, t, &k);
    pthread_mutex_unlock(&vd->mutex);
    return true;
}
