#include "client/custody/owners_repair.h"
#include "client/custody/custody.h"
#include "client/custody/data_owner.h"

#include <stdio.h>
#include <string.h>

/* So many failures in a row have a common cause, and each further one might take a deadline. */
enum { FAILURES_MAX = 256 };
/* These keys need no files or records, and those in progress share the rounds of witnesses. */
enum { JOBS = 128 };

struct batch {
    struct pl_owners_repair *order;
    const struct pl_health *inventory;
    const struct pl_owned_totals *totals; /* they identify the application */
    struct pl_owned_vaults vaults;
    pthread_t caller;
    pthread_mutex_t lock; /* guards what follows, and the order's numbers */
    size_t next, left, failures;
    pl_err error;
    char detail[PL_DETAIL_SIZE];
};

static void batch_free(struct batch *b) { pl_owned_vaults_free(&b->vaults); }

static bool needs_copies(const struct batch *b, const struct pl_owned *k)
{
    return k->cohort->lacking && !b->order->only_grants;
}

/* A key's restored copies, or its last ones, may have missed its deletion. The vaults that have
 * destroyed theirs no longer list it, but refuse its earlier grants. */
static uint64_t may_have_destroyed(const struct batch *b, const struct pl_owned *k)
{
    const uint64_t holders = pl_owned_holders(&k->is);
    if (b->order->survivors && k->is.unconfirmed && k->is.state != PL_STATE_DELETED)
        return b->order->survivors & ~holders;
    return needs_copies(b, k) && pl_count_vaults(k->is.current) <= k->cohort->lacking
               ? b->vaults.ready & ~holders
               : 0;
}

static bool is_due(const struct batch *b, const struct pl_owned *k)
{
    return k->cohort->totals == b->totals &&
           (k->is.lagging || needs_copies(b, k) || may_have_destroyed(b, k));
}

/* ---- One key --------------------------------------------------------------------------------- */

static pl_err relay_from(const struct pl_health *h, const struct pl_owned *k, size_t source)
{
    struct pl_hsm_result *grant PL_CLEANUP(pl_result_cleanup) = NULL;
    size_t copies;
    PL_TRY(pl_owned_read_grant(&grant, h->hsm, &k->key, &h->vault[source]->place));
    return pl_owned_relay(&copies, h->hsm, &k->key, pl_span(grant->bytes, grant->n));
}

static pl_err relay(const struct pl_health *h, const struct pl_owned *k)
{
    pl_err e = PL_FAIL(REPLICA_FEW);
    PL_EACH_IN_SET(i, k->is.current)
        e = e == PL_OK ? e : relay_from(h, k, i);
    return e;
}

/* Tries each source for each target. The handle decides which source is first. */
static pl_err copy(const struct batch *b, const struct pl_owned *k)
{
    const struct pl_cohort *c = k->cohort;
    const struct pl_owned_vaults *v = &b->vaults;
    uint64_t untried = c->targets & v->ready, made = 0;
    pl_err e = pl_owned_first_error(&v->offers, c->sources | c->targets);
    while (untried && pl_count_vaults(made) < c->lacking) {
        const uint64_t target = pl_owned_take_vaults(&untried, v, &k->key, 1);
        for (size_t i = 0; i < v->places && !(made & target); i++) {
            const size_t source = (i + k->key.handle[0]) % v->places;
            const bool serves = (c->sources & v->ready) >> source & 1;
            const pl_err result = serves ? pl_owned_copy(&made, v, &k->key, source, target) : PL_OK;
            e = result == PL_OK ? e : result;
        }
    }
    return pl_count_vaults(made) == c->lacking ? PL_OK : e;
}

static pl_err repair(const struct batch *b, const struct pl_owned *k)
{
    pl_hsm_enter();
    const uint64_t doubted = may_have_destroyed(b, k);
    if (k->is.lagging)
        PL_TRY(relay(b->inventory, k));
    else if (doubted)
        PL_TRY(pl_owned_check_undeleted(&b->vaults, doubted, &k->key, k->serial));
    return needs_copies(b, k) ? copy(b, k) : PL_OK;
}

/* ---- All keys -------------------------------------------------------------------------------- */

static void note_result(struct batch *b, const struct pl_owned *k, pl_err e)
{
    b->failures = e == PL_OK ? 0 : b->failures + 1;
    if (e == PL_OK) {
        b->left--;
        b->order->relayed += k->is.lagging != 0;
        b->order->copied += needs_copies(b, k);
    } else if (b->error == PL_OK) {
        char handle[PL_B64U_LEN(sizeof(k->key.handle)) + 1];
        pl_b64u(handle, PL_ARR(k->key.handle));
        b->error = e;
        (void)snprintf(b->detail, sizeof(b->detail), "%s: %s", handle, pl_hsm_detail());
    }
}

/* After too many failures, it goes on with the next cohort. */
static const struct pl_owned *take_key(struct batch *b)
{
    const struct pl_health *h = b->inventory;
    while (b->next < h->owned.keys) {
        const struct pl_owned *k = h->owned.key[b->next++];
        b->failures = k == k->cohort->first ? 0 : b->failures;
        if (is_due(b, k) && b->failures < FAILURES_MAX)
            return k;
    }
    return NULL;
}

static void *work(void *arg)
{
    struct batch *b = arg;
    const struct pl_owners_repair *order = b->order;
    pthread_mutex_lock(&b->lock);
    for (const struct pl_owned *k; (k = take_key(b));) {
        pthread_mutex_unlock(&b->lock);
        const pl_err e = order->dry_run ? PL_OK : repair(b, k);
        pthread_mutex_lock(&b->lock);
        note_result(b, k, e);
        if (order->progress && pthread_equal(pthread_self(), b->caller))
            order->progress(order->arg, "copying data owners' keys", order->copied);
    }
    pthread_mutex_unlock(&b->lock);
    return NULL;
}

/* The inventory's sets of vaults must mean the same vaults here. */
static pl_err ask_vaults(struct batch *b)
{
    const struct pl_health *h = b->inventory;
    PL_TRY(pl_owned_vaults_ask(&b->vaults, h->hsm, NULL));
    PL_REQUIRE(b->vaults.places == h->summary.members, RECORD_ROSTER);
    for (size_t i = 0; i < b->vaults.places; i++)
        PL_REQUIRE(pl_health_vault_of(h, b->vaults.place[i].vault_id) == h->vault[i],
                   RECORD_ROSTER);
    return PL_OK;
}

pl_err pl_owners_repair(struct pl_owners_repair *order, const struct pl_health *h,
                        const struct pl_health_entry *item)
{
    struct batch b PL_CLEANUP(batch_free) = {.order = order,
                                             .inventory = h,
                                             .totals = item->cohort->totals,
                                             .caller = pthread_self(),
                                             .lock = PTHREAD_MUTEX_INITIALIZER,
                                             .error = PL_OK};
    pl_hsm_enter();
    for (size_t n = 0; n < h->owned.keys; n++)
        b.left += is_due(&b, h->owned.key[n]);
    if (b.left && !order->dry_run)
        PL_TRY(ask_vaults(&b));
    pl_run_workers(order->jobs ? order->jobs : JOBS, b.left, work, &b);
    return pl_hsm_explain(b.error, "%zu %s left, starting with %s", b.left,
                          b.left == 1 ? "key is" : "keys are", b.detail);
}
