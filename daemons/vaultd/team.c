/* A team's rosters on the network: clients read and deliver them, and vaults that witness each
 * other pass them on (vault/team/team.h). A vault does all of this before it serves, too. */
#include "api/protocol.h"
#include "policy/team/annex.h"
#include "policy/team/closing.h"
#include "vault/acceptance.h"
#include "vault/holds/holds.h"
#include "generation.h"

#include <stdio.h>
#include <string.h>

enum { CHAIN_BYTES = 768 * 1024, ROSTER_WORK = 16, STATUS_DIFFERS = 412 };

/* The mark before a serial says that the vault has a closing roster under it. */
static const char query_name[] = "?roster=", closing_mark[] = "c";

/* Whether `text` starts with `prefix`, which is then removed. */
static bool skip(struct pl_span *text, const char *prefix)
{
    const size_t n = strlen(prefix);
    if (text->n < n || memcmp(text->p, prefix, n) != 0)
        return false;
    *text = pl_span_sub(*text, n, text->n - n);
    return true;
}

pl_err team_newest(struct team_state *out, struct vaultd *vd, struct pl_crypto *c)
{
    *out = (struct team_state){0};
    if (!team_configures(vd))
        return PL_OK;
    pthread_mutex_lock(&vd->mutex);
    const struct pl_roster *r = pl_chain_head(pl_vault_rosters(vd->vault));
    const pl_err e = r ? pl_vault_claimed(out->sha256, vd->vault, c) : PL_OK;
    out->serial = r ? r->m.serial : 0;
    out->is_closing = pl_chain_ends_closing(pl_vault_rosters(vd->vault));
    out->takes_holds = pl_roster_takes_holds(r);
    pthread_mutex_unlock(&vd->mutex);
    return e;
}

unsigned team_work(size_t bytes) { return bytes > PL_ROSTER_BYTES ? (unsigned)(bytes >> 14) : 0; }

/* Appends the roster that another vault needs after the one with this serial, if there is one. The
 * quorum's roster with the same serial takes the place of a closing one. */
static void put_next(struct pl_wr *out, struct vaultd *vd, uint64_t serial, bool is_closing)
{
    pthread_mutex_lock(&vd->mutex);
    const struct pl_chain *chain = pl_vault_rosters(vd->vault);
    size_t at = pl_chain_from(chain, serial);
    if (at < chain->n && chain->roster[at]->m.serial == serial &&
        (!is_closing || pl_roster_is_closing(chain->roster[at])))
        at++;
    struct pl_roster *next = at < chain->n ? chain->roster[at] : NULL;
    if (next)
        next->refs++;
    pthread_mutex_unlock(&vd->mutex);
    if (!next)
        return;
    if (pl_roster_send(out, next) != PL_OK)
        out->n = 0;
    pthread_mutex_lock(&vd->mutex);
    pl_roster_put(next);
    pthread_mutex_unlock(&vd->mutex);
}

void team_start(struct vaultd *vd)
{
    pthread_mutex_lock(&vd->mutex);
    const struct pl_roster *r = pl_chain_head(pl_vault_rosters(vd->vault));
    atomic_store(&vd->roster_serial, r ? r->m.serial : 0);
    atomic_store(&vd->holds_mark, pl_vault_holds_mark(vd->vault));
    pthread_mutex_unlock(&vd->mutex);
}

/* *out_wait entries make it durable. */
static pl_err adopt(struct vaultd *vd, struct pl_crypto *c, struct pl_span text, uint64_t *out_wait)
{
    struct pl_roster *r;
    PL_TRY(pl_roster_receive(&r, c, text));
    const uint64_t serial = r->m.serial;
    struct generation_job job = {.vd = vd, .c = c};
    pl_err e = generation_prepare(&job, r);
    pthread_mutex_lock(&vd->mutex);
    const struct pl_roster *before = pl_chain_head(pl_vault_rosters(vd->vault));
    e = e == PL_OK ? pl_vault_adopt_roster(vd->vault, c, &vd->log, r, vaultd_now(vd)) : e;
    const bool is_new = e == PL_OK && pl_chain_head(pl_vault_rosters(vd->vault)) != before;
    if (is_new)
        atomic_store(&vd->roster_serial, serial);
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
    PL_REQUIRE(pl_conn_budget(q->c, ROSTER_WORK + team_work(q->r->body.n)), PEER_BUDGET);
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
    struct pl_chain chain = *pl_vault_rosters(vd->vault);
    if (pl_span_is(q->r->protocol, PL_PROTOCOL_WORDS)) /* it would refuse a closing roster */
        chain.n = pl_chain_decided(&chain);
    const pl_err e = pl_chain_answer(&p->body, &chain, serial, q->r->if_none_match, CHAIN_BYTES);
    p->on.size = pl_vault_roster_wait(vd->vault);
    pthread_mutex_unlock(&vd->mutex);
    pl_conn_budget(q->c, (unsigned)(p->body.n >> 16));
    return e;
}

/* A client asks for a known annex to learn whether this build supports it. */
pl_err serve_annex(const struct routed *q, struct parked *p)
{
    const struct worker *w = q->w;
    uint8_t digest[32];
    struct pl_span known;
    PL_REQUIRE(pl_unhex(digest, sizeof(digest), q->argument) == PL_OK, NO_ROUTE);
    PL_REQUIRE(pl_conn_budget(q->c, 0), PEER_BUDGET);
    PL_TRY(pl_annex_known(&known, w->env.crypto, digest));
    pthread_mutex_lock(&w->vd->mutex);
    pl_wr_bytes(&p->body, known.n ? known : pl_annex_find(pl_vault_rosters(w->vd->vault), digest));
    pthread_mutex_unlock(&w->vd->mutex);
    PL_TRY(pl_wr_end(&p->body));
    PL_REQUIRE(p->body.n > 0, ROSTER_NONE);
    pl_conn_budget(q->c, team_work(p->body.n));
    return PL_OK;
}

pl_err serve_acceptance(const struct routed *q, struct parked *p)
{
    enum { RECORDS_PER_WORK = 1024 };
    struct vaultd *vd = q->w->vd;
    uint8_t customer[32];
    PL_REQUIRE(pl_unhex(customer, sizeof(customer), q->argument) == PL_OK, NO_ROUTE);
    PL_REQUIRE(pl_conn_budget(q->c, 0), PEER_BUDGET);
    pthread_mutex_lock(&vd->mutex);
    const size_t searched = pl_vault_write_acceptance(&p->body, vd->vault, customer);
    pthread_mutex_unlock(&vd->mutex);
    pl_conn_budget(q->c, (unsigned)(searched / RECORDS_PER_WORK));
    PL_TRY(pl_wr_end(&p->body));
    PL_REQUIRE(p->body.n > 0, VAULT_LIST_NONE);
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
    uint8_t signature[PL_ROSTER_CLAIM_BYTES];
    struct team_state s;
    char text[PL_B64U_LEN(PL_ROSTER_CLAIM_BYTES) + 1];
    PL_TRY(team_newest(&s, vd, c));
    if (memcmp(s.sha256, claim->sha256, sizeof(s.sha256)) == 0 && head->size == claim->size)
        return PL_OK;
    claim->query[0] = '\0';
    if (s.serial) {
        const struct pl_own_generation *g = pl_generation_newest(vd->keys);
        PL_TRY(pl_roster_claim_sign(c, signature, g ? &g->key : &vd->keys->use[PL_USE_LOG],
                                    s.sha256, head));
        pl_b64u(text, PL_ARR(signature));
        snprintf(claim->query, sizeof(claim->query), "%s%s%llu.%s", query_name,
                 s.is_closing ? closing_mark : "", (unsigned long long)s.serial, text);
    }
    memcpy(claim->sha256, s.sha256, sizeof(s.sha256));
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

/* Returns the serial that the query claims, or 0. */
static uint64_t read_claim(uint8_t out[static PL_ROSTER_CLAIM_BYTES], bool *out_closing,
                           struct pl_span query)
{
    const size_t digits = PL_B64U_LEN(PL_ROSTER_CLAIM_BYTES);
    uint64_t serial;
    const bool is_named = skip(&query, query_name);
    *out_closing = is_named && skip(&query, closing_mark);
    const bool reads = is_named && query.n >= digits + 2 &&
                       pl_undecimal(&serial, pl_span(query.p, query.n - digits - 1)) == PL_OK &&
                       pl_unb64u_exact(out, PL_ROSTER_CLAIM_BYTES,
                                       pl_span_sub(query, query.n - digits, digits)) == PL_OK;
    return reads ? serial : 0;
}

bool team_differs(struct worker *w, struct pl_span query, const struct pl_cosign *x,
                  struct parked *p)
{
    struct pl_wr next PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_SUPPLEMENTED_BYTES);
    uint8_t claim[PL_ROSTER_CLAIM_BYTES];
    bool is_closing;
    const uint64_t generation = countersign_asked(&query);
    const uint64_t theirs = read_claim(claim, &is_closing, query);
    struct team_state ours;
    struct pl_pub key;
    if (!team_configures(w->vd))
        return false;
    if (team_newest(&ours, w->vd, w->env.crypto) != PL_OK ||
        (theirs == ours.serial && !claimant(&key, w->vd, x->log.keys, generation))) {
        p->status = pl_code_http(PL_E_GENERATION_AWAITED);
        pl_wr_str(&p->body, pl_code_name(PL_E_GENERATION_AWAITED));
        return true;
    }
    if (theirs == ours.serial &&
        (theirs == 0 ||
         pl_roster_claim_holds(w->env.crypto, claim, &key, ours.sha256, &x->r.checkpoint.head)))
        return false;
    put_next(&next, w->vd, theirs, is_closing);
    /* This vault may not ask the other one for long, so it has the quorum's roster sent here. */
    if (theirs == ours.serial && ours.is_closing && !is_closing)
        ours.serial--;
    struct pl_api_roster_status m = {.has_holds = theirs == ours.serial && ours.takes_holds,
                                     .has_next = next.n > 0,
                                     .next = pl_wr_span(&next),
                                     .serial = ours.serial};
    memcpy(m.holds, ours.sha256, sizeof(m.holds));
    p->status = STATUS_DIFFERS;
    p->type = NULL;
    (void)!pl_api_write_roster_status(&p->body, &m);
    return true;
}

bool team_is_answer(const struct pl_response *a) { return a->status == STATUS_DIFFERS; }

pl_err team_catch_up(struct team_errand *out, struct vaultd *vd, struct pl_crypto *c,
                     struct pl_span answer, const uint8_t claimed[static 32])
{
    alignas(max_align_t) uint8_t mem[64];
    struct pl_arena scratch = pl_arena(mem, sizeof(mem));
    struct pl_api_in in = {.body = answer, .scratch = &scratch};
    struct pl_api_roster_status m;
    uint64_t wait;
    PL_TRY(pl_api_read_roster_status(&m, &in));
    const uint64_t ours = atomic_load(&vd->roster_serial);
    /* The answer to another request may have brought the same or a later one meanwhile. */
    if (m.has_next) {
        struct team_state now;
        const pl_err e = m.serial >= ours ? adopt(vd, c, m.next, &wait) : PL_OK;
        PL_TRY(pl_err_code(e) == PL_E_ROSTER_STALE ? PL_OK : e);
        PL_TRY(team_newest(&now, vd, c));
        /* Unless it is the same closing roster with further signatures, that was the difference. */
        if (!m.has_holds || !now.is_closing || now.serial != ours)
            return PL_OK;
    }
    if (m.has_holds && m.serial == ours && memcmp(m.holds, claimed, sizeof(m.holds)) != 0)
        return holds_begin_exchange(out, vd);
    *out = (struct team_errand){ERRAND_ROSTER, pl_wr_heap(PL_SUPPLEMENTED_BYTES)};
    put_next(&out->body, vd, m.serial, false);
    PL_REQUIRE(out->body.n > 0, ROSTER_FORK);
    return pl_wr_end(&out->body);
}

bool team_awaits_round(struct vaultd *vd, const struct pl_turn *t)
{
    if (!pl_wait_roster(t))
        return false;
    const struct pl_known k = vaultd_known(vd);
    pthread_mutex_lock(&vd->mutex);
    pl_wait_suspend(&vd->witnesses.looks, t, &k);
    pthread_mutex_unlock(&vd->mutex);
    return true;
}
