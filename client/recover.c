/* Recover: every vault of the descriptor at once; k verified answers give the secret.
 *
 * The descriptor is checked first (ask.c). Before a vault's share counts: the vault itself
 * (vault.c), that its listed key signed the statement, that the share is the one of the statement,
 * and its tag. After combining: the check inside the secret, and the descriptor's MAC. */
#include "client/shares/recover.h"
#include "client/ask.h"
#include "client/hsm/attempts.h"
#include "client/hsm/verdict.h"
#include "client/place.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { HURRY_MS = 500, COUNTING_MS = 2000 };

struct recover {
    struct pl_work w; /* first */
    struct pl_key_vaults key;
    size_t need; /* shares to combine */
    size_t shares, tried;
    struct pl_share share[PL_VAULTS_MAX];
    struct pl_locked y[PL_VAULTS_MAX]; /* what they borrow from: as long as that vault says */
    unsigned char from[PL_VAULTS_MAX]; /* which vault */
    unsigned linger_ms, vendors;
    bool lingers, hurries;
    pl_err verdict; /* NULL: none yet */
    struct pl_secret secret;
};

static pl_err open_recover(struct recover *r, const struct pl_recover_order *o, const struct pl_exclusions *excluded)
{
    struct pl_fan *fan = &r->w.fan;
    PL_TRY(pl_key_vaults_read(&r->key, r->w.app, o));
    PL_REQUIRE(r->key.d.type == PL_KEY_RAW_SHARE, DESCRIPTOR_KIND);
    if (r->key.d.of_customer && !o->anchor->customer) {
        pl_app_say(r->w.app, "this is a customer's secret", "only that customer can read it");
        return PL_FAIL(DENIED);
    }
    PL_REQUIRE(r->key.d.of_customer == o->anchor->customer, ANCHOR_OWNER);
    fan->need = r->need = r->key.d.m.k;
    PL_TRY(pl_fan_open(fan, r->w.app, o->anchor, r->key.d.m.vaults.n));
    fan->user = r;
    fan->deadline_ms = pl_now_ms() + (o->deadline_ms ? o->deadline_ms : PL_RECOVER_MS);
    r->linger_ms = o->linger_ms;
    r->vendors = o->vendors;
    PL_TRY(pl_key_vaults_check(&r->key, r->w.app, o, false, r->need, &r->w.report));
    for (size_t i = 0; i < fan->n; i++) {
        pl_fan_place(fan, i, &r->key.replica[i].place);
        if (excluded && !fan->vc[i].seen->why)
            fan->vc[i].seen->why = excluded->why[i];
        if (fan->vc[i].seen->why)
            pl_vc_fail(&fan->vc[i], fan->vc[i].seen->why);
    }
    for (size_t i = 0; i < fan->n; i++)
        if (fan->vc[i].state == PL_VC_IDLE)
            pl_fan_connect(fan, i);
    return PL_OK;
}

static void end_recover(struct pl_work *w)
{
    struct recover *r = (struct recover *)(void *)w;
    pl_work_close(w);
    for (size_t i = 0; i < r->shares; i++)
        pl_locked_unmap(&r->y[i]);
    pl_key_vaults_free(&r->key);
    free(r);
}

/* ---- shares ---- */

/* Two vaults on one machine are one. */
static pl_err check_platform(const struct recover *r, const struct pl_vc *vc)
{
    for (size_t i = 0; i < r->shares; i++)
        PL_REQUIRE(!pl_same_platform(&r->w.fan.vc[r->from[i]], vc), PLATFORM_TWICE);
    return PL_OK;
}

static pl_err take_share(struct recover *r, struct pl_vc *vc, const struct pl_api_released *m)
{
    size_t i = (size_t)(vc - r->w.fan.vc);
    struct pl_share_place place = {.generation = r->key.d.m.generation};
    PL_REQUIRE(m->generation == r->key.d.m.generation, ANCHOR_COMMITMENT);
    PL_REQUIRE(pl_ct_eq(m->commitment, r->key.commitment[i], 32), ANCHOR_COMMITMENT);
    PL_TRY(check_platform(r, vc));
    struct pl_share share = {m->share.p[0], pl_span_sub(m->share, 1, m->share.n - 1)};
    memcpy(place.vault_id, r->key.d.origin[i].vault_id, sizeof(place.vault_id));
    memcpy(place.split_id, r->key.d.m.split_id, sizeof(place.split_id));
    PL_TRY(pl_share_tag_verify(r->w.app->crypto, PL_ARR(r->key.d.m.link_secret), &place, share,
                               m->tag));
    PL_TRY(pl_share_possible(share));
    PL_TRY(pl_locked_map(&r->y[r->shares], share.y.n));
    memcpy(r->y[r->shares].base, share.y.p, share.y.n);
    r->share[r->shares] = (struct pl_share){share.x, pl_span(r->y[r->shares].base, share.y.n)};
    r->from[r->shares++] = (unsigned char)i;
    return PL_OK;
}

/* That can only be the vault's doing. */
static bool is_wrong(enum pl_code c)
{
    return c == PL_E_SHARE_TAG || c == PL_E_SHARE_LENGTH || c == PL_E_SHARE_POINT;
}

static pl_err take_released(struct pl_vc *vc, struct pl_api_in *in)
{
    struct pl_api_released m;
    pl_err e = pl_api_read_released(&m, in);
    if (e == PL_OK)
        e = take_share(vc->fan->user, vc, &m);
    vc->seen->wrong = is_wrong(pl_err_code(e));
    return e;
}

static pl_err ask_for_share(struct pl_vc *vc)
{
    const struct recover *r = vc->fan->user;
    const size_t i = (size_t)(vc - vc->fan->vc);
    const struct pl_replica *at = &r->key.replica[i];
    struct pl_wr body PL_CLEANUP(pl_wr_free) = {0};
    char path[sizeof(vc->path)];
    const struct pl_pub *listed = &vc->self.use[PL_USE_ATTESTATION];
    PL_REQUIRE(at->successor || (at->signer.type == listed->type &&
                                 memcmp(at->signer.raw, listed->raw, sizeof(listed->raw)) == 0),
               ANCHOR_STATEMENT);
    PL_TRY(pl_key_vaults_body(&body, &r->key, r->w.app, i, NULL));
    snprintf(path, sizeof(path), "%s/export", at->prefix);
    pl_vc_ask(vc, "POST", path, pl_wr_span(&body));
    return PL_OK;
}

static void on_ready(struct pl_vc *vc)
{
    const pl_err e = ask_for_share(vc);
    if (e != PL_OK)
        pl_vc_fail(vc, e);
}

static void on_answer(struct pl_vc *vc, struct pl_span body)
{
    pl_vc_take(vc, body, take_released);
}

/* ---- together ---- */

/* Those that lie off the polynomial that passed are wrong, whatever their tags said. */
static void name_wrong(struct recover *r, const struct pl_combined *got)
{
    for (size_t i = 0; i < r->shares; i++) {
        struct pl_vc *vc = &r->w.fan.vc[r->from[i]];
        vc->seen->wrong = got->wrong[i];
        vc->seen->used = !got->wrong[i];
        if (got->wrong[i])
            pl_vc_fail(vc, PL_FAIL(SHARE_CHECK));
    }
}

static pl_err combine_in(struct recover *r, struct pl_arena *a)
{
    struct pl_crypto *c = r->w.app->crypto;
    struct pl_combined got;
    struct pl_split s = {.k = (uint8_t)r->key.d.m.k, .n = (uint8_t)r->key.d.m.n};
    uint8_t mac[32];
    memcpy(s.id, r->key.d.m.split_id, sizeof(s.id));
    PL_TRY(pl_share_combine(c, &got, &s, r->share, r->shares, a));
    name_wrong(r, &got);
    PL_TRY(pl_descriptor_mac(c, mac, got.mac_key, r->key.d.text));
    PL_REQUIRE(pl_ct_eq(mac, r->key.d.mac, sizeof(mac)), DESCRIPTOR_MAC);
    pl_secret_free(&r->secret); /* of fewer shares: a later search may end without one */
    PL_TRY(pl_secret_new(&r->secret, got.secret.n));
    memcpy(r->secret.p, got.secret.p, got.secret.n);
    return PL_OK;
}

static pl_err combine(struct recover *r)
{
    struct pl_locked m;
    size_t longest = pl_share_longest(r->share, r->shares, r->need);
    PL_TRY(pl_locked_map(&m, 2 * (longest + 16) + 2 * PL_SHAMIR_SCRATCH));
    struct pl_arena a = pl_locked_arena(&m);
    pl_err e = combine_in(r, &a);
    pl_locked_unmap(&m);
    return e;
}

static size_t possible(const struct recover *r)
{
    size_t n = 0;
    for (size_t i = 0; i < r->w.fan.n; i++)
        n += r->w.fan.vc[i].state != PL_VC_FAILED;
    return n;
}

/* Whose hardware gave the shares that are not known to be wrong: how many vendors' it is. */
static unsigned vendors(const struct recover *r)
{
    const struct pl_vc *vc = r->w.fan.vc;
    unsigned n = 0;
    for (size_t i = 0; i < r->shares; i++) {
        bool known = vc[r->from[i]].seen->wrong;
        for (size_t j = 0; j < i; j++)
            known |=
                !vc[r->from[j]].seen->wrong && pl_same_vendor(&vc[r->from[i]], &vc[r->from[j]]);
        n += !known;
    }
    return n;
}

/* A wrong share among exactly k is detected, not named: then one more is waited for. */
static void try_combine(struct recover *r)
{
    if (r->shares < r->need || r->shares == r->tried || vendors(r) < r->vendors)
        return;
    r->tried = r->shares;
    pl_err e = combine(r);
    if (pl_err_code(e) == PL_E_SHARE_CHECK || vendors(r) < r->vendors)
        return; /* more may come */
    r->verdict = e;
    /* A quota or an approval counts at every holder that answers. */
    if (!r->w.fan.defers_spares && !r->linger_ms && !r->vendors && !r->lingers)
        r->linger_ms = COUNTING_MS;
    if (e == PL_OK && r->linger_ms) {
        int64_t until = pl_now_ms() + r->linger_ms;
        if (until < r->w.fan.deadline_ms)
            r->w.fan.deadline_ms = until;
        r->linger_ms = 0;
        r->lingers = true;
    }
}

/* It cannot be any more: the others get a moment, so that the report says of each why. */
static void hurry(struct recover *r)
{
    int64_t until = pl_now_ms() + HURRY_MS;
    if (r->verdict || r->hurries || possible(r) >= r->need)
        return;
    r->hurries = true;
    if (until < r->w.fan.deadline_ms)
        r->w.fan.deadline_ms = until;
}

static bool step(struct pl_work *w)
{
    struct recover *r = (struct recover *)(void *)w;
    pl_fan_step(&w->fan);
    try_combine(r);
    hurry(r);
    if (!r->verdict && r->shares >= r->need) /* one is wrong, or they are of too few vendors */
        w->fan.need = r->shares + 1;
    bool settled = pl_fan_settled(&w->fan);
    if (r->verdict && (!r->lingers || settled || r->verdict != PL_OK))
        pl_work_result(w, r->verdict);
    else if (settled)
        pl_work_result(w, r->tried ? PL_FAIL(SHARE_CHECK) : PL_FAIL(RECOVER_FEW));
    return w->done;
}

static const struct pl_fan_events events = {on_ready, on_answer};

static pl_err new_recover(struct recover **out, struct pl_app *app)
{
    *out = NULL;
    struct recover *r = calloc(1, sizeof(*r));
    PL_REQUIRE(r, NO_MEMORY);
    pl_err e = pl_work_begin(&r->w, app);
    if (e != PL_OK) {
        free(r);
        return e;
    }
    r->w.end = end_recover;
    r->w.step = step;
    r->w.fan.events = &events;
    *out = r;
    return PL_OK;
}

static pl_err start(struct pl_work **out, struct pl_app *app, const struct pl_recover_order *order, const struct pl_exclusions *excluded)
{
    struct recover *r;
    *out = NULL;
    PL_TRY(new_recover(&r, app));
    /* An approval is spent at each vault, and the other options need more than k answers. */
    r->w.fan.defers_spares = !order->approvals && !order->linger_ms && !order->vendors;
    pl_err e = open_recover(r, order, excluded);
    if (e != PL_OK)
        pl_work_result(&r->w, e);
    *out = &r->w;
    return PL_OK;
}

pl_err pl_recover_finish(struct pl_work *w, struct pl_secret *out, struct pl_report *report)
{
    struct recover *r = (struct recover *)(void *)w;
    pl_work_result(w, PL_FAIL(NET_CANCELLED));
    pl_err e = w->result;
    *out = (struct pl_secret){0};
    if (e == PL_OK) {
        *out = r->secret;
        r->secret = (struct pl_secret){0};
    }
    pl_secret_free(&r->secret);
    if (report)
        *report = w->report;
    w->end(w);
    return e;
}

static pl_err recover_once(struct pl_app *app, const struct pl_recover_order *order, const struct pl_exclusions *excluded,
 struct pl_secret *out, struct pl_report *report)
{
    struct pl_work *w;
    memset(report, 0, sizeof(*report));
    PL_TRY(start(&w, app, order, excluded));
    pl_work_run(w);
    return pl_recover_finish(w, out, report);
}

/* Each share that is exported again counts towards a quota, so after one may have left, only a
 * change of the vaults is a reason to try again. Returns success if there is none. */
static pl_err reason_to_repeat(pl_err e, const struct pl_recover_order *o,
                               const struct pl_report *report)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    if (e == PL_OK || o->approvals ||
        pl_descriptor_read(&d, NULL, pl_span(o->descriptor, o->descriptor_bytes)) != PL_OK)
        return PL_OK;
    const pl_err cause =
        pl_report_cause(e, report, d.m.k, o->anchor && pl_anchor_follows_rosters(o->anchor));
    const bool is_change = pl_code_outlook(pl_err_code(cause)) == PL_OUTLOOK_DOUBTFUL ||
                           pl_err_code(cause) == PL_E_WITNESSES_AWAITED;
    const bool is_unspent = !pl_answered(report) && pl_err_outlook(cause) == PL_OUTLOOK_TEMPORARY;
    return is_change || is_unspent ? cause : PL_OK;
}

static void free_report(struct pl_report **r) { free(*r); }

pl_err pl_recover_without(struct pl_app *app, const struct pl_recover_order *order, const struct pl_exclusions *excluded, struct pl_secret *out,
                  struct pl_report *report)
{
    struct pl_attempts attempts PL_CLEANUP(pl_attempts_end);
    struct pl_report *own PL_CLEANUP(free_report) = report ? NULL : malloc(sizeof(*own));
    struct pl_recover_order o = *order;
    pl_err e, cause;
    pl_attempts_begin(&attempts, o.deadline_ms ? o.deadline_ms : PL_RECOVER_MS);
    *out = (struct pl_secret){0};
    report = report ? report : own;
    PL_REQUIRE(report, NO_MEMORY);
    bool is_approvable;
    do {
        app->approvable = false;
        e = recover_once(app, &o, excluded, out, report);
        is_approvable = e != PL_OK && app->approvable;
        cause = reason_to_repeat(e, &o, report);
    } while (pl_app_try_again(&attempts, app, &o.anchor, &cause));
    return is_approvable ? pl_failure_set(e, "", (struct pl_diagnosis){.approvable = true}) : e;
}

pl_err pl_recover(struct pl_app *app, const struct pl_recover_order *order, struct pl_secret *out,
                  struct pl_report *report)
{
    return pl_recover_without(app, order, NULL, out, report);
}
