/* Holds on the network: administrators deliver them, vaults that witness each other exchange them,
 * and the signers of a roster get a list of them (vault/holds/holds.h). An exchange needs no
 * witnesses, so that all vaults can start at once. */
#include "vault/holds/holds.h"
#include "routes.h"

#include <stdlib.h>
#include <string.h>

enum {
    HOLD_WORK = 2,
    STEPS_PER_WORK = 1024,
    SENT_BYTES = 96 * 1024, /* with the ids, this stays within the limit of a request's body */
    ANSWERED_BYTES = 512 * 1024,
};

static pl_err adopt(struct vaultd *vd, struct pl_hold **hold, enum pl_hold_from from,
                    uint64_t *out_wait)
{
    char id[2 * PL_HOLD_ID + 1];
    const char *subject = pl_api_hold_subject_word((*hold)->m.subject);
    pl_hex(id, PL_ARR((*hold)->id));
    pthread_mutex_lock(&vd->mutex);
    const pl_err e = pl_vault_adopt_hold(vd->vault, &vd->log, hold, from, vaultd_now(vd));
    atomic_store(&vd->holds_mark, pl_vault_holds_mark(vd->vault));
    *out_wait = pl_vault_holds_wait(vd->vault);
    pthread_mutex_unlock(&vd->mutex);
    if (*hold)
        return e;
    pl_event(PL_LOG_INFO, "hold", "id", id, "subject", subject, NULL);
    witnesses_want(vd, *out_wait); /* which passes it on */
    return PL_OK;
}

/* ---- Administrators and signers -------------------------------------------------------------- */

/* Even a vault that had the hold already must have been witnessed since its start. */
pl_err serve_new_hold(const struct routed *q, struct parked *p)
{
    struct pl_hold *hold PL_CLEANUP(pl_hold_cleanup) = NULL;
    struct vaultd *vd = q->w->vd;
    PL_REQUIRE(pl_conn_budget(q->c, HOLD_WORK), PEER_BUDGET);
    PL_TRY(pl_hold_load(&hold, q->w->env.crypto, q->r->body));
    p->on.roster = hold->m.serial;
    PL_TRY(adopt(vd, &hold, PL_HOLD_FROM_SIGNER, &p->on.size));
    PL_REQUIRE(!witnesses_away(vd), WITNESSES_AWAY);
    p->on.size += p->on.size == 0;
    p->on.witnessed = p->repeatable = true;
    pthread_mutex_lock(&vd->mutex);
    const struct pl_api_hold_receipt m = {.enough = pl_vault_holds_enough(vd->vault)};
    pthread_mutex_unlock(&vd->mutex);
    return pl_api_write_hold_receipt(&p->body, &m);
}

/* Under the mutex. The answer leaves only if a round under this roster has brought no further hold.
 */
static pl_err take_list(struct pl_api_hold_list *out, struct pl_wr *items, const struct routed *q,
                        struct parked *p)
{
    const struct pl_vault *v = q->w->vd->vault;
    const struct pl_roster *roster = pl_chain_head(pl_vault_rosters(v));
    size_t steps;
    PL_REQUIRE(pl_roster_takes_holds(roster), ROSTER_ANNEX);
    PL_TRY(pl_vault_list_holds(out, items, &steps, v));
    pl_address_charge(q->w->w, pl_conn_address(q->c), (unsigned)(steps / STEPS_PER_WORK));
    p->on.size = pl_vault_holds_wait(v);
    p->on.roster = roster->m.serial;
    p->on.holds = pl_vault_holds_mark(v);
    p->on.witnessed = p->repeatable = true;
    return PL_OK;
}

pl_err serve_holds(const struct routed *q, struct parked *p)
{
    struct pl_wr items PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CARRIER_MAX);
    struct pl_wr statement PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CARRIER_MAX);
    struct pl_wr envelope PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CARRIER_MAX);
    struct pl_wr keys PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_KEY_LIST_BYTES);
    const struct pl_env *env = &q->w->env;
    struct pl_api_hold_list m;
    PL_REQUIRE(pl_conn_budget(q->c, HOLD_WORK), PEER_BUDGET);
    pthread_mutex_lock(&q->w->vd->mutex);
    const pl_err e = take_list(&m, &items, q, p);
    pthread_mutex_unlock(&q->w->vd->mutex);
    PL_TRY(e);
    m.date = vaultd_clock_s();
    PL_TRY(pl_api_write_hold_list(&statement, &m));
    PL_TRY(pl_signed_make(env->crypto, &envelope, &env->keys->use[PL_USE_ATTESTATION],
                          PL_HOLD_LIST_TYP, pl_wr_span(&statement)));
    PL_TRY(pl_key_list_make(env->crypto, &keys, env->self, &env->keys->identity));
    return pl_api_write_signed_hold_list(
        &p->body, &(struct pl_api_signed_hold_list){pl_wr_span(&keys), pl_wr_span(&envelope)});
}

pl_err serve_numbered_holds(const struct routed *q, struct parked *p)
{
    struct pl_wr holds PL_CLEANUP(pl_wr_free) = pl_wr_heap(ANSWERED_BYTES);
    const struct client *cl = pl_conn_user(q->c);
    struct vaultd *vd = q->w->vd;
    struct pl_api_numbered_query query;
    struct pl_api_numbered_page m;
    PL_REQUIRE(!witnesses_away(vd), WITNESSES_AWAY);
    PL_TRY(pl_api_read_numbered_query(
        &query, &(struct pl_api_in){.body = q->r->body, .scratch = q->w->env.secrets}));
    pthread_mutex_lock(&vd->mutex);
    const pl_err e = pl_vault_list_numbered(&m, &holds, vd->vault, &cl->peer, query.from);
    pthread_mutex_unlock(&vd->mutex);
    return e == PL_OK ? pl_api_write_numbered_page(&p->body, &m) : e;
}

/* ---- Exchanges ------------------------------------------------------------------------------- */

struct exchange {
    struct pl_api_hold_exchange m;
    void *scratch;
};

static void exchange_free(struct exchange *x) { free(x->scratch); }

static pl_err read_exchange(struct exchange *x, struct pl_span text)
{
    const size_t size = pl_api_scratch(PL_API_hold_exchange);
    x->scratch = malloc(size);
    PL_REQUIRE(x->scratch, NO_MEMORY);
    struct pl_arena scratch = pl_arena(x->scratch, size);
    PL_TRY(
        pl_api_read_hold_exchange(&x->m, &(struct pl_api_in){.body = text, .scratch = &scratch}));
    PL_REQUIRE(pl_is_ascending(x->m.have, PL_HOLD_ID), HOLD_FORM);
    return PL_OK;
}

/* The other side may have another roster, and may not know yet that a signer has too many holds. */
static pl_err adopt_all(struct vaultd *vd, struct pl_crypto *c, struct pl_spans texts,
                        uint64_t *out_wait)
{
    for (size_t i = 0; i < texts.n; i++) {
        struct pl_hold *hold PL_CLEANUP(pl_hold_cleanup) = NULL;
        PL_TRY(pl_hold_load(&hold, c, texts.v[i]));
        const pl_err e = adopt(vd, &hold, PL_HOLD_FROM_EXCHANGE, out_wait);
        if (pl_err_code(e) != PL_E_HOLD_STALE && pl_err_code(e) != PL_E_HOLD_LIMIT)
            PL_TRY(e);
    }
    return PL_OK;
}

pl_err serve_hold_exchange(const struct routed *q, struct parked *p)
{
    struct exchange x PL_CLEANUP(exchange_free) = {0};
    struct vaultd *vd = q->w->vd;
    uint8_t digest[32] = {0};
    size_t offered;
    PL_REQUIRE(pl_conn_budget(q->c, 1), PEER_BUDGET);
    PL_TRY(read_exchange(&x, q->r->body));
    pl_address_charge(q->w->w, pl_conn_address(q->c), HOLD_WORK * (unsigned)x.m.holds.n);
    PL_TRY(adopt_all(vd, q->w->env.crypto, x.m.holds, &p->on.size));
    pthread_mutex_lock(&vd->mutex);
    pl_err e = pl_chain_head(pl_vault_rosters(vd->vault))
                   ? pl_vault_claimed(digest, vd->vault, q->w->env.crypto)
                   : PL_FAIL(ROSTER_NONE);
    if (e == PL_OK)
        e = pl_vault_offer_holds(&p->body, &offered, vd->vault, &x.m, ANSWERED_BYTES, digest);
    pthread_mutex_unlock(&vd->mutex);
    pl_address_charge(q->w->w, pl_conn_address(q->c), (unsigned)(p->body.n >> 16));
    return e;
}

static pl_err offer(struct team_errand *out, size_t *out_offered, struct vaultd *vd,
                    const struct pl_api_hold_exchange *other)
{
    *out = (struct team_errand){ERRAND_HOLDS, pl_wr_heap(PL_NET_REQUEST_MAX)};
    pthread_mutex_lock(&vd->mutex);
    const pl_err e =
        pl_vault_offer_holds(&out->body, out_offered, vd->vault, other, SENT_BYTES, NULL);
    pthread_mutex_unlock(&vd->mutex);
    return e;
}

pl_err holds_begin_exchange(struct team_errand *out, struct vaultd *vd)
{
    size_t offered;
    return offer(out, &offered, vd, NULL);
}

/* If neither side has a hold that the other lacks, they have rival rosters, or one has just adopted
 * the next roster. The seat's pause then keeps two vaults from asking each other in a loop. */
pl_err holds_continue_exchange(struct team_errand *out, struct vaultd *vd, struct pl_crypto *c,
                               struct pl_span answer)
{
    struct exchange x PL_CLEANUP(exchange_free) = {0};
    const uint64_t roster = atomic_load(&vd->roster_serial);
    struct team_state ours;
    uint64_t wait;
    size_t offered;
    PL_TRY(read_exchange(&x, answer));
    PL_TRY(adopt_all(vd, c, x.m.holds, &wait));
    PL_TRY(team_newest(&ours, vd, c));
    if (ours.serial != roster || memcmp(ours.sha256, x.m.sha256, sizeof(ours.sha256)) == 0)
        return PL_OK;
    PL_TRY(offer(out, &offered, vd, &x.m));
    if (offered)
        return PL_OK;
    pl_wr_free(&out->body);
    PL_REQUIRE(x.m.holds.n > 0, ROSTER_FORK);
    return PL_OK;
}
