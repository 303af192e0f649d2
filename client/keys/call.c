/* Calls in flight: starting them, and waiting for them. */
#include "client/admin/overtaken.h"
#include "client/creation/first_replicas.h"
#include "client/earlier/gate.h"
#include "client/keys/keys.h"
#include "client/inventory/lost.h"
#include "client/threshold/joint.h"
#include "private/cleanup.h"

#include <stdlib.h>
#include <string.h>

struct call {
    struct pl_exchange exchange; /* first */
    struct pl_hsm_key *key;
    struct pl_hsm_key *located; /* whose replicas the exchange has */
    enum pl_hsm_op op;
    bool batch;
    uint32_t newest; /* the version that had been seen when the call began */
    struct pl_wr body;
    struct pl_hsm_result *result; /* so far */
    bool withheld;                /* it has something made with an old version */
    pl_hsm_done *done;
    void *arg;
    size_t items; /* that are in `body` */
    struct item {
        uint16_t index; /* in the caller's batch */
        bool versioned; /* it names the version to use */
        bool searches;  /* the vault tries each version that it has */
        bool again;     /* another replica may do better */
    } item[];
};

enum { REFETCH_PATIENCE_MS = 3000 };

/* ---- Operations on a key --------------------------------------------------------------------- */

static void call_free(struct call *c)
{
    pl_hsm_key_close(c->key);
    pl_hsm_result_free(c->result);
    pl_wr_free(&c->body);
    free(c);
}

/* NULL if the calls are not to be spread, and without memory. */
static struct pl_spread *spread_of(struct pl_hsm_key *key, enum pl_hsm_op op)
{
    if (key->replicas == 1 || key->hsm->borrowed)
        return NULL;
    if (!key->spread)
        key->spread = calloc(PL_HSM_OPS, sizeof(*key->spread));
    return key->spread ? &key->spread[op] : NULL;
}

static bool follow_key(struct pl_exchange *x, bool now)
{
    struct call *c = (struct call *)(void *)x;
    const struct pl_hsm_key *before = c->located;
    c->located = pl_hsm_key_follow(c->key, now);
    x->replica = c->located->replica;
    x->replicas = c->located->replicas;
    x->avoid = c->located->lagging;
    x->spread = spread_of(c->located, c->op);
    /* A blocking call reads the record itself, unless it is kept waiting for a vault. */
    if (now && c->located == before && (c->done != pl_waiter_wake || x->failed))
        pl_hsm_key_doubt(c->key);
    return c->located != before;
}

/* Whether the replica chose a version that is not the newest known one. */
static bool is_outdated(const struct call *c, const struct item *item,
                        const struct pl_hsm_result *r)
{
    return !item->versioned && r->version && r->version < c->newest;
}

static bool may_lack_version(const struct item *item, const struct pl_hsm_result *r)
{
    const enum pl_code code = pl_err_code(r->error);
    const bool mismatch =
        code == PL_E_BLOB_CONTEXT || code == PL_E_SIGNATURE || code == PL_E_MAC_MISMATCH;
    return code == PL_E_KEY_VERSION || (item->searches && mismatch);
}

/* An RSA ciphertext does not name its version, and one that is wrongly refused may be discarded. A
 * bad signature is common, so it goes to other replicas only if the key is known to have rotated.
 */
static bool searches_versions(const struct call *c)
{
    if (c->op == PL_HSM_UNWRAP)
        return pl_hsm_row(c->key)->family == PL_FAMILY_RSA;
    return (c->op == PL_HSM_VERIFY || c->op == PL_HSM_MAC_VERIFY) && c->newest > 1;
}

/* Leaves only those items in a batch's request that are to be sent again. */
static pl_err narrow_batch(struct call *c)
{
    struct pl_wr body PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_NET_REQUEST_MAX);
    struct pl_jw out = pl_jw(&body);
    const struct item *item = c->item;
    size_t kept = 0;
    pl_jw_open(&out, '{');
    pl_jw_put_open(&out, "items", '[');
    PL_EACH_ELEMENT(sent, pl_json_member(pl_wr_span(&c->body), "items")) {
        if (item->again) {
            pl_jw_raw(&out, sent.value);
            c->item[kept++] = *item;
        }
        item++;
    }
    pl_jw_close(&out, ']');
    pl_jw_close(&out, '}');
    PL_TRY(pl_wr_end(&body));
    c->items = kept;
    c->body.n = 0;
    pl_wr_bytes(&c->body, pl_wr_span(&body)); /* it is no longer than before */
    c->exchange.body = pl_wr_span(&c->body);
    return PL_OK;
}

/* Takes `r` over. A later replica's answers to a batch replace the earlier ones. */
static void merge(struct call *c, struct pl_hsm_result *r)
{
    if (!c->result || !r->items) {
        pl_hsm_result_free(c->result);
        c->result = r;
        return;
    }
    for (size_t i = 0; i < r->items; i++) {
        struct pl_hsm_result **slot = &c->result->item[c->item[i].index], *earlier = *slot;
        *slot = r->item[i];
        r->item[i] = earlier;
    }
    pl_hsm_result_free(r);
}

static void mark_replica(struct call *c, bool lags)
{
    const uint64_t replica = UINT64_C(1) << c->exchange.at;
    if (lags)
        c->located->lagging |= replica;
    else
        c->located->lagging &= ~replica;
}

static bool makes(enum pl_hsm_op op)
{
    return op != PL_HSM_DESCRIBE && op != PL_HSM_VERIFY && op != PL_HSM_MAC_VERIFY;
}

/* What an outdated replica has made is never delivered. What it only says about the key or about a
 * signature stands if no other replica is up. */
static pl_err judge_response(struct pl_exchange *x, struct pl_api_in *in)
{
    struct call *c = (struct call *)(void *)x;
    struct pl_hsm_result *r = pl_decode(c->key, c->op, c->batch ? c->items : 0, in);
    bool outdated = false, again = false, current = false;
    for (size_t i = 0; i < (c->batch ? r->items : 1); i++) {
        const struct pl_hsm_result *one = c->batch ? r->item[i] : r;
        const bool old = is_outdated(c, &c->item[i], one);
        c->item[i].again = old || may_lack_version(&c->item[i], one);
        outdated |= old;
        again |= c->item[i].again;
        current |= one->version >= c->newest;
        pl_hsm_key_saw_version(c->key, one->version);
    }
    if (x->follow && (outdated || current))
        mark_replica(c, outdated);
    merge(c, r);
    again = again && x->replicas > 1;
    c->withheld = outdated && makes(c->op);
    if (again && c->batch)
        PL_TRY(narrow_batch(c));
    return c->withheld ? PL_FAIL(REPLICA_LAGS) : again ? PL_FAIL(KEY_VERSION) : PL_OK;
}

static void on_call_done(struct pl_exchange *x, pl_err e, struct pl_api_in *in, const char *detail)
{
    struct call *c = (struct call *)(void *)x;
    pl_hsm_done *const done = c->done;
    void *const arg = c->arg;
    (void)in;
    if (e != PL_OK && (!c->result || c->withheld))
        merge(c, pl_result_diagnosed(e, detail, x->diagnosis));
    struct pl_hsm_result *result = c->result;
    c->result = NULL;
    call_free(c);
    done(arg, result);
}

static pl_err submit(struct call *c, const struct pl_encoded *e)
{
    struct pl_statements s PL_CLEANUP(pl_statements_free) = {.vault = e->vault};
    struct pl_exchange *x = &c->exchange;
    const struct pl_hsm *hsm = c->key->hsm;
    const bool stays = e->options.approvals || e->op == PL_HSM_ROTATE; /* where it is sent */
    c->located = stays ? pl_hsm_key_follow(c->key, true) : c->key;
    PL_TRY(pl_statements_read(&s, c->located, &e->options));
    PL_TRY(pl_encoded_request(x, &c->body, e, (struct pl_spans){s.carrier, s.n}));
    x->replica = s.vault ? s.vault : c->located->replica;
    x->replicas = s.vault ? 1 : c->located->replicas;
    x->follow = s.vault || stays ? NULL : follow_key;
    pl_hsm_set_deadline(x, hsm, e->options.deadline_ms);
    x->any_version = !c->batch && c->item[0].searches;
    x->judge = judge_response;
    x->done = on_call_done;
    return pl_engine_submit(hsm->engine, x);
}

static pl_err start_encoded(struct pl_hsm_key *key, const struct pl_encoded *e, pl_hsm_done *done,
                            void *arg)
{
    PL_REQUIRE(done, CALL_ARGUMENT);
    if (pl_joint_takes(key, e->op))
        return pl_joint_start(key, e, done, arg);
    struct call *c = malloc(sizeof(*c) + e->items * sizeof(*c->item));
    PL_REQUIRE(c, NO_MEMORY);
    *c = (struct call){.key = key,
                       .op = e->op,
                       .batch = e->batch,
                       .newest = pl_hsm_key_newest_version(key),
                       .body = pl_wr_heap(PL_NET_REQUEST_MAX),
                       .done = done,
                       .arg = arg,
                       .items = e->items};
    for (size_t i = 0; i < e->items; i++)
        c->item[i] = (struct item){.index = (uint16_t)i,
                                   .searches = !e->item[i].has_version && searches_versions(c),
                                   .versioned = e->item[i].has_version || e->op == PL_HSM_UNWRAP ||
                                                e->op == PL_HSM_ROTATE};
    key->references++;
    const pl_err submitted = submit(c, e);
    if (submitted != PL_OK)
        call_free(c);
    return submitted;
}

static struct pl_hsm_result *await_encoded(struct pl_hsm_key *key, const struct pl_encoded *e)
{
    struct pl_waiter w;
    const pl_err allowed = pl_waiter_init(&w, key->hsm);
    if (allowed != PL_OK)
        return pl_result_failed(allowed, "");
    return pl_waiter_finish(&w, start_encoded(key, e, pl_waiter_wake, &w));
}

pl_err pl_hsm_run_encoded(struct pl_hsm_key *key, const struct pl_encoded *e,
                          struct pl_hsm_result **out)
{
    return pl_result_deliver(out, await_encoded(key, e));
}

static pl_err start(struct pl_hsm_key *key, const struct pl_hsm_call *calls, size_t n, bool batch,
                    pl_hsm_done *done, void *arg)
{
    struct pl_encoded e PL_CLEANUP(pl_encoded_free) = {0};
    pl_hsm_enter();
    PL_TRY(pl_encode(&e, key, calls, n, batch));
    if (e.op == PL_HSM_ROTATE && pl_hsm_key_follow(key, true)->replicas > 1)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "rotate replicas with a blocking call");
    return start_encoded(key, &e, done, arg);
}

/* A team's key may have moved. An approval is for one vault, and a rotation is not repeated. */
static struct pl_hsm_result *await_following(struct pl_hsm_key *key, const struct pl_encoded *e)
{
    const struct pl_hsm_key *newer = key->opened->newer;
    struct pl_hsm_result *r = await_encoded(key, e);
    if (r->error == PL_OK || pl_err_class(r->error) == PL_C_INVALID ||
        pl_engine_is_current(key->hsm->engine) || !pl_register_exists(key->hsm))
        return r;
    /* A repair names a successor in the record, however recently that was read. */
    const bool outdated = pl_err_code(r->error) == PL_E_NOT_A_MEMBER && !key->opened->grant;
    const bool unfinished = key->threshold && pl_err_code(r->error) == PL_E_RESHARE_UNFINISHED;
    if (unfinished)
        pl_joint_finish_ceremony(key, key->hsm);
    if (outdated || pl_hsm_key_may_refetch(key))
        pl_hsm_key_refetch(key, key->hsm, REFETCH_PATIENCE_MS);
    pl_hsm_enter();
    if ((key->opened->newer == newer && !unfinished) || e->options.approvals ||
        e->op == PL_HSM_ROTATE)
        return r;
    pl_hsm_result_free(r);
    return await_encoded(key, e);
}

static pl_err check_approvals(struct pl_hsm_key *key, const struct pl_hsm_options *options)
{
    struct pl_admin *admin PL_CLEANUP(pl_admin_cleanup) = NULL;
    const struct pl_recover_order order = pl_hsm_order(key, &PL_HSM_OPTIONS());
    if (!key->hsm->anchor->team || pl_admin_open_as(&admin, key->hsm, &order, key->path) != PL_OK)
        return PL_OK; /* a data owner's key has no descriptor, and no administrator restricts it */
    return pl_admin_check_approvals(admin, key->hsm, options->approval, options->approvals);
}

static pl_err run(struct pl_hsm_key *key, const struct pl_hsm_call *calls, size_t n, bool batch,
                  struct pl_hsm_result **out)
{
    struct pl_encoded e PL_CLEANUP(pl_encoded_free) = {0};
    if (out)
        *out = NULL;
    pl_hsm_enter();
    PL_TRY(pl_encode(&e, key, calls, n, batch));
    if (e.op == PL_HSM_ROTATE)
        PL_TRY(pl_hsm_require_protected(key->hsm));
    if (e.op == PL_HSM_ROTATE && e.options.min_version && e.options.approvals)
        PL_TRY(check_approvals(key, &e.options));
    if (e.op == PL_HSM_ROTATE &&
        (e.options.fresh || pl_custody_rotates(key, e.options.min_version)))
        return pl_custody_rotate(key, &e.options, out);
    if (e.op != PL_HSM_UNWRAP && makes(e.op))
        PL_TRY(pl_custody_before_use(key));
    return pl_result_deliver(out, await_following(key, &e));
}

pl_err pl_hsm_start(struct pl_hsm_key *key, const struct pl_hsm_call *call, pl_hsm_done *done,
                    void *arg)
{
    return start(key, call, 1, false, done, arg);
}

pl_err pl_hsm_batch_start(struct pl_hsm_key *key, const struct pl_hsm_call *calls, size_t n,
                          pl_hsm_done *done, void *arg)
{
    return start(key, calls, n, true, done, arg);
}

pl_err pl_hsm_run(struct pl_hsm_key *key, const struct pl_hsm_call *call,
                  struct pl_hsm_result **out)
{
    return pl_lost_explain_key(run(key, call, 1, false, out), key);
}

pl_err pl_hsm_batch(struct pl_hsm_key *key, const struct pl_hsm_call *calls, size_t n,
                    struct pl_hsm_result **out)
{
    return pl_lost_explain_key(run(key, calls, n, true, out), key);
}

/* Only a mismatch is an error with a version. A threshold key lacks those that a restore has lost.
 */
static bool may_try_older(const struct pl_hsm_key *key, const struct pl_hsm_result *r)
{
    return r->error != PL_OK &&
           (r->version || (key->threshold && pl_err_code(r->error) == PL_E_KEY_VERSION));
}

static pl_err verify_any(struct pl_hsm_key *key, const struct pl_hsm_call *call,
                         struct pl_hsm_result **out)
{
    struct pl_encoded e PL_CLEANUP(pl_encoded_free) = {0};
    if (out)
        *out = NULL;
    pl_hsm_enter();
    PL_REQUIRE(call->op == PL_HSM_VERIFY || call->op == PL_HSM_MAC_VERIFY, CALL_ARGUMENT);
    PL_TRY(pl_encode(&e, key, call, 1, false));
    struct pl_hsm_result *r = await_encoded(key, &e);
    const pl_err first = r->error;
    if (e.options.version || e.options.approvals)
        return pl_result_deliver(out, r);
    for (uint32_t tried = r->version; tried > 1 && may_try_older(key, r);) {
        pl_hsm_result_free(r);
        e.item->has_version = true;
        e.item->version = --tried;
        r = await_encoded(key, &e);
    }
    if (pl_err_code(r->error) != PL_E_KEY_VERSION_RETIRED || !e.item->has_version)
        return pl_result_deliver(out, r);
    pl_hsm_result_free(r);
    return pl_hsm_explain(first, "version %u and older are retired and were not tried",
                          (unsigned)e.item->version);
}

pl_err pl_hsm_verify_any(struct pl_hsm_key *key, const struct pl_hsm_call *call,
                         struct pl_hsm_result **out)
{
    return pl_lost_explain_key(verify_any(key, call, out), key);
}
