/* The routes below /v1/team/records/. */
#include "vault/register.h"
#include "vault/team.h"
#include "vaultd.h"

#include <stdlib.h>
#include <string.h>

#define PREFIX "/v1/team/records/"

struct request {
    struct pl_register_call call;
    struct pl_register_answer answer;
    _Alignas(max_align_t) uint8_t scratch[];
};

static void request_free(struct request **q)
{
    if (*q)
        pl_wr_free(&(*q)->answer.values);
    free(*q);
}

enum pl_register_op register_route(struct pl_span path)
{
    const size_t n = strlen(PREFIX);
    return path.n > n && memcmp(path.p, PREFIX, n) == 0
               ? pl_register_op_of(pl_span_sub(path, n, path.n - n))
               : 0;
}

/* Under the mutex. */
static pl_err identify(struct pl_register_caller *out, struct worker *w, const struct pl_peer *peer)
{
    const struct pl_roster *roster = pl_chain_head(pl_vault_rosters(w->vd->vault));
    const struct pl_roster_member *who =
        peer->has_key ? pl_roster_by_key(roster, peer->spki_sha256) : NULL;
    PL_TRY(pl_register_caller(out, w->env.crypto, roster, who));
    out->vault_listed = pl_roster_vault(roster, w->vd->self.vault_id) != NULL;
    out->attested = peer->claims != NULL;
    return PL_OK;
}

/* A value is accepted only after witnesses have confirmed the roster. Otherwise a former member's
 * host could keep the new roster from its vault, and plant a value there that a later write adopts.
 */
static pl_err decide(struct request *q, struct worker *w, const struct pl_peer *peer, bool away)
{
    PL_TRY(identify(&q->call.by, w, peer));
    if (q->call.op >= PL_REGISTER_PREPARE && q->call.by.creator) {
        PL_REQUIRE(!away, WITNESSES_AWAY);
        PL_REQUIRE(q->call.op == PL_REGISTER_PREPARE || w->proved || !w->vd->witnesses.running,
                   TIME_UNKNOWN);
    }
    return pl_vault_register(&q->answer, w->vd->vault, &w->vd->log, &q->call);
}

pl_err register_request(struct pl_conn *c, const struct pl_request *r, struct parked *p)
{
    struct worker *w = pl_worker_arg(pl_conn_worker(c));
    const struct client *cl = pl_conn_user(c);
    const bool away = witnesses_away(w->vd);
    const size_t scratch_bytes = pl_api_scratch(PL_API_record_request);
    PL_REQUIRE(pl_span_is(r->method, "POST"), METHOD);
    struct request *q PL_CLEANUP(request_free) = malloc(sizeof(*q) + scratch_bytes);
    PL_REQUIRE(q, NO_MEMORY);
    struct pl_arena scratch = pl_arena(q->scratch, scratch_bytes);
    q->answer.values = (struct pl_wr){0};
    q->call = (struct pl_register_call){.op = register_route(r->path),
                                        .now = vaultd_now(w->vd),
                                        .peer = &cl->peer,
                                        .vendor = w->env.vendor};
    PL_TRY(pl_api_read_record_request(&q->call.m,
                                      &(struct pl_api_in){.body = r->body, .scratch = &scratch}));
    pthread_mutex_lock(&w->vd->mutex);
    const pl_err e = decide(q, w, &cl->peer, away);
    pthread_mutex_unlock(&w->vd->mutex);
    PL_TRY(e);
    const struct pl_known k = vaultd_known(w->vd);
    const bool unsettled = q->answer.wait > pl_known_settled(&k);
    q->answer.m.pending = unsettled && away;
    p->on = (struct pl_wait){
        .size = q->answer.wait, .witnessed = unsettled && !away, .now = {0, INT64_MAX}};
    if (q->call.by.member)
        pl_conn_allowed(c);
    return pl_api_write_record_page(&p->body, &q->answer.m);
}
