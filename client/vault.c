/* One vault: connect, verify, bind the session, ask. The order is the state's: a request needs
 * PL_VC_READY, which only the vault's evidence over this very connection gives. */
#include "api/api.h"
#include "api/protocol.h"
#include "client/hsm/verdict.h"
#include "client/hsm/pool.h"
#include "client/vault_list/list.h"
#include "client/base/behalf.h"
#include "client/vault_list/team.h"
#include "policy/team/generation.h"

#include <stdio.h>
#include <string.h>

enum { TRIES = 3, UNSERVED_MS = 100 };

int64_t pl_now_ms(void) { return pl_clock_mono_ms(); }

static struct pl_app *app_of(const struct pl_vc *vc) { return vc->fan->app; }

static unsigned left_ms(const struct pl_vc *vc)
{
    int64_t left = vc->fan->deadline_ms - pl_now_ms();
    return left > 1 ? (unsigned)left : 1;
}

static void decided(struct pl_vc *vc)
{
    vc->seen->ms = (unsigned)(pl_now_ms() - vc->fan->start_ms);
}

void pl_app_note_setback(struct pl_app *app, pl_err why)
{
    if (why && pl_err_may_pass(why))
        app->setback_ms = pl_now_ms();
}

/* A team's vaults follow its roster, so one with another configuration is about to restart, and
 * another vault at a listed address is about to be listed. A wrong clock is an outage. */
static pl_err in_transition(const struct pl_anchor *anchor, pl_err why)
{
    const enum pl_code code = pl_err_code(why);
    const bool may_pass =
        code == PL_E_PROFILE_CONFIG_ROOT || code == PL_E_VAULT_OTHER || code == PL_E_TLS_LEAF_TIME;
    return anchor && pl_anchor_follows_rosters(anchor) && may_pass ? pl_for_now(why) : why;
}

/* The connection stays open, for another call. */
static void fail_call(struct pl_vc *vc, pl_err why)
{
    why = in_transition(vc->fan->anchor, why);
    pl_app_note_setback(vc->fan->app, why);
    vc->state = PL_VC_FAILED;
    vc->seen->why = why;
    pl_wr_free(&vc->body); /* it may hold a share */
    decided(vc);
}

void pl_vc_fail(struct pl_vc *vc, pl_err why)
{
    if (vc->state == PL_VC_FAILED)
        return;
    fail_call(vc, why);
    if (vc->link)
        pl_link_close(vc->link);
}

/* ---- once more ---- */

/* Was it refused or lost before it could do harm twice? An export only writes a line more. */
static bool repeatable(const struct pl_vc *vc)
{
    const char *end = strrchr(vc->path, '/');
    return vc->state != PL_VC_ASKED || vc->idem[0] || (end && strcmp(end, "/export") == 0);
}

/* False: there is no time for it. */
static bool wait_until(struct pl_vc *vc, int64_t due_ms, pl_err why)
{
    if (due_ms >= vc->fan->deadline_ms)
        return false;
    vc->repeat = vc->repeat || vc->state == PL_VC_ASKED;
    vc->state = PL_VC_WAIT;
    vc->due_ms = due_ms;
    vc->wait_why = why;
    return true;
}

static void on_gone(struct pl_link *, pl_err) {}

/* On another connection: this one is of no use any more. */
static bool start_anew(struct pl_vc *vc, int64_t due_ms, pl_err why)
{
    static const struct pl_link_events abandoned = {.on_closed = on_gone};
    if (!wait_until(vc, due_ms, why))
        return false;
    if (vc->link) {
        pl_link_hand_over(vc->link, &abandoned, NULL);
        pl_link_close(vc->link);
    }
    vc->link = NULL;
    vc->anew = true;
    return true;
}

/* A session under collateral that the vault has replaced since is none any more: once, what was
 * asked, and refused, is asked over a new connection. */
static bool expired(struct pl_vc *vc, pl_err why)
{
    return !vc->anew && pl_err_code(why) == PL_E_SESSION_EXPIRED &&
           start_anew(vc, pl_now_ms(), why);
}

/* The vault has too much to do now. What it refused to bind, it binds on another connection only.
 */
static bool busy(struct pl_vc *vc, const struct pl_response *r, pl_err why)
{
    int64_t due_ms = pl_now_ms() + 1000 * (r->retry_after_s ? (int64_t)r->retry_after_s : 1);
    if (r->status != 429)
        return false;
    return vc->state == PL_VC_BINDING ? start_anew(vc, due_ms, why) : wait_until(vc, due_ms, why);
}

/* For want of room the vault did nothing with the request (RFC 9113 8.7). */
static bool unserved(struct pl_vc *vc, pl_err why)
{
    if (pl_err_code(why) != PL_E_NET_STREAMS)
        return false;
    if (vc->state == PL_VC_ASKED)
        return wait_until(vc, pl_now_ms() + UNSERVED_MS, why);
    const unsigned most_ms = left_ms(vc) / 2;                         /* there is a last time */
    vc->pause_ms = vc->pause_ms ? 2 * vc->pause_ms : 3 * UNSERVED_MS; /* a handshake each time */
    vc->pause_ms = vc->pause_ms < most_ms ? vc->pause_ms : most_ms;
    return most_ms >= UNSERVED_MS && start_anew(vc, pl_now_ms() + vc->pause_ms, why);
}

/* The vault may be starting. The fan decides whether it is still worth waiting for. */
static bool redial(struct pl_vc *vc, pl_err why)
{
    const bool anew = vc->anew, wanted = vc->fan->need > 0;
    vc->refused = pl_err_code(why) == PL_E_NET_CONNECT && wanted &&
                  start_anew(vc, pl_now_ms() + PL_REDIAL_MS, why);
    vc->anew = anew; /* no session was used up */
    return vc->refused;
}

/* What was kept may have ended at the vault while nobody looked: then another connection, once. */
static void lost(struct pl_vc *vc, pl_err why)
{
    if (redial(vc, why) || unserved(vc, why))
        return;
    if (pl_err_code(why) == PL_E_GENERATION_STALE && vc->tries++ < PL_GENERATION_TRIES &&
        start_anew(vc, pl_now_ms() + PL_GENERATION_MS, why))
        return;
    bool outlived = vc->kept && !vc->anew && repeatable(vc);
    /* A session that was asked for in an earlier call has that call's deadline. */
    bool late = pl_err_code(why) == PL_E_NET_DEADLINE && vc->state != PL_VC_BINDING;
    if (!outlived || late || !start_anew(vc, pl_now_ms(), why))
        pl_vc_fail(vc, why);
}

void pl_vc_done(struct pl_vc *vc)
{
    vc->state = PL_VC_DONE;
    vc->seen->step = PL_STEP_VERIFIED;
    pl_wr_free(&vc->body);
    decided(vc);
}

/* An answer is read in locked memory. */
static pl_err read_body(struct pl_vc *vc, struct pl_span body, pl_vc_reader *reader)
{
    struct pl_app *app = app_of(vc);
    struct pl_api_in in = {.body = body, .scratch = &app->secrets};
    size_t mark = pl_arena_mark(&app->secrets);
    pl_err e = reader(vc, &in);
    pl_arena_release(&app->secrets, mark);
    return e;
}

void pl_vc_take(struct pl_vc *vc, struct pl_span body, pl_vc_reader *reader)
{
    pl_err e = read_body(vc, body, reader);
    if (e == PL_OK)
        pl_vc_done(vc);
    else
        pl_vc_fail(vc, e);
}

/* ---- who answers ---- */

/* The key list and the leaf belong to the vault that the evidence names. */
static pl_err judge_identity(struct pl_vc *vc, const struct pl_ratls *cert)
{
    const struct pl_claims *claims = pl_session_leaf_claims(&vc->session);
    struct pl_span proof;
    PL_REQUIRE(claims && claims->has_pleiad, VAULT_NO_EVIDENCE);
    if (!vc->fan->anchor) /* to be shown, not believed: whoever it says it is */
        memcpy(vc->place.vault_id, claims->pleiad.vault_id, 32);
    PL_REQUIRE(memcmp(claims->pleiad.vault_id, vc->place.vault_id, 32) == 0, VAULT_OTHER);
    PL_REQUIRE(pl_claims_are_of_open_vault(claims), VAULT_LOCKED);
    struct pl_leaf leaf = {.epoch = claims->pleiad.epoch,
                           .not_after_s = claims->pleiad.not_after_s};
    PL_TRY(pl_ratls_extension_value(cert, pl_leaf_oid(), &proof));
    memcpy(leaf.spki_sha256, cert->spki_sha256, sizeof(leaf.spki_sha256));
    return pl_leaf_proof_read(app_of(vc)->crypto, &vc->self, vc->place.vault_id, proof, &leaf);
}

static struct pl_verifier verifier(const struct pl_vc *vc)
{
    struct pl_app *app = app_of(vc);
    const struct pl_anchor *a = vc->fan->anchor;
    struct pl_verifier v = pl_app_vault_verifier(app, pl_app_now());
    /* Expired collateral gets as far as the profiles only if one of them may accept it. */
    for (size_t i = 0; a && i < a->profiles; i++)
        if (a->profile[i].collateral_max_age_s > v.grace_s)
            v.grace_s = a->profile[i].collateral_max_age_s;
    return v;
}

pl_err pl_vc_accept(struct pl_vc *vc, const struct pl_claims *claims)
{
    const struct pl_anchor *a = vc->fan->anchor;
    if (!a)
        return PL_OK;
    PL_REQUIRE(a->profiles, ANCHOR_FORM);
    PL_REQUIRE(!a->follows || vc->fan->accepts_unlisted ||
                   pl_vault_list_find(a->list, vc->place.vault_id),
               VAULT_UNLISTED);
    const struct pl_session_profiles any = {a->profile, a->profiles};
    PL_TRY(pl_session_match(claims, any, pl_app_now(), &vc->profile));
    /* Any other anchor pins the configuration, which says who can open the vault. */
    PL_REQUIRE(!a->customer || pl_span_zero(PL_ARR(claims->pleiad.unlock)), VAULT_UNSEALED);
    vc->want = (struct pl_session_profiles){&a->profile[vc->profile], 1};
    return PL_OK;
}

pl_err pl_anchor_accepts_request(const struct pl_anchor *a, const struct pl_session_state *session,
                                 struct pl_span path)
{
    static const char *const public[] = {
        "/log/",           "/v1/attestation",    "/v1/config",      "/v1/identity",
        "/v1/status",      "/v1/team/annex",     "/v1/team/drills", "/v1/team/generation/",
        "/v1/team/roster", "/v1/team/survivor/", "/v1/team/verify", "/v1/unlock"};
    const pl_err e = a ? pl_roster_accepts_generation(pl_anchor_roster(a), &session->leaf) : PL_OK;
    for (size_t i = 0; e != PL_OK && i < sizeof(public) / sizeof(*public); i++)
        if (path.n >= strlen(public[i]) && memcmp(path.p, public[i], strlen(public[i])) == 0)
            return PL_OK;
    return e;
}

/* The channel's evidence, and whose vault it is. */
static pl_err verify_leaf(struct pl_vc *vc)
{
    const struct pl_session_profiles nothing_yet = {NULL, 0};
    const struct pl_ratls *cert = pl_link_peer(vc->link)->cert;
    struct pl_verifier v = verifier(vc);
    PL_REQUIRE(cert, VAULT_NO_EVIDENCE);
    PL_TRY(pl_link_begin_session(vc->link, &vc->session));
    PL_TRY(pl_session_leaf(&vc->session, &v, cert, nothing_yet));
    PL_TRY(judge_identity(vc, cert));
    return pl_link_terms_set_trust(&vc->terms, app_of(vc), vc->session.leaf.tee);
}

/* Another vault than the wanted one has answered. Whether it has proven who it is. */
static bool verify_other(struct pl_vc *vc)
{
    struct pl_fan observer = {.app = app_of(vc)};
    struct pl_vc seen = {.fan = &observer, .session = vc->session};
    if (judge_identity(&seen, pl_link_peer(vc->link)->cert) != PL_OK)
        return false;
    vc->self = seen.self;
    return pl_link_terms_set_trust(&vc->terms, app_of(vc), vc->session.leaf.tee) == PL_OK;
}

/* ---- the session ---- */

static pl_err take_session(struct pl_vc *vc, struct pl_api_in *in)
{
    struct pl_api_session m;
    struct pl_batch_proof proof;
    struct pl_verifier v = verifier(vc);
    PL_TRY(pl_api_read_session(&m, in));
    PL_TRY(pl_session_proof(&proof, &m));
    return pl_session_bind(&vc->session, &v, m.evidence, &proof, vc->want);
}

/* ---- requests ---- */

static pl_err send(struct pl_vc *vc)
{
    uint32_t stream;
    PL_TRY(pl_session_bound(&vc->session));
    PL_TRY(pl_anchor_accepts_request(vc->fan->anchor, &vc->session, pl_span_str(vc->path)));
    const struct pl_request r = {
        .method = pl_span_str(vc->method),
        .path = pl_span_str(vc->path),
        .content_type = vc->body.n ? PL_LIT("application/json") : (struct pl_span){0},
        .idempotency_key = vc->idem[0] ? pl_span_str(vc->idem) : (struct pl_span){0},
        .authorization =
            vc->fan->anchor ? pl_token_for(app_of(vc), vc->place.vault_id) : (struct pl_span){0},
        .on_behalf_of = vc->fan->anchor && *pl_on_behalf_of() ? pl_span_str(pl_on_behalf_of())
                                                              : (struct pl_span){0},
        .item = *vc->item ? pl_span_str(vc->item) : (struct pl_span){0},
        .protocol = PL_LIT(PL_PROTOCOL),
        .body = pl_wr_span(&vc->body),
    };
    return pl_link_request(vc->link, &stream, &r, left_ms(vc));
}

void pl_vc_ask(struct pl_vc *vc, const char *method, const char *path, struct pl_span body)
{
    struct pl_wr copy = pl_wr_heap(PL_NET_REQUEST_MAX);
    pl_wr_bytes(&copy, body);
    pl_vc_ask_with(vc, method, path, copy);
}

void pl_vc_ask_with(struct pl_vc *vc, const char *method, const char *path, struct pl_wr body)
{
    PL_ASSERT(vc->state == PL_VC_READY || vc->state == PL_VC_DONE);
    snprintf(vc->method, sizeof(vc->method), "%s", method);
    snprintf(vc->path, sizeof(vc->path), "%s", path);
    pl_wr_free(&vc->body);
    vc->body = body;
    vc->tries = 0;
    vc->state = PL_VC_ASKED;
    vc->seen->step = PL_STEP_REQUEST;
    if (vc->lent && pl_wr_end(&vc->body) == PL_OK) {
        vc->lent = false;
        vc->repeat = true;
        pl_fan_connect(vc->fan, (size_t)(vc - vc->fan->vc));
        return;
    }
    pl_err e = !vc->link ? PL_FAIL(NET_CLOSED) : pl_wr_end(&vc->body);
    if (e == PL_OK)
        e = send(vc);
    if (e != PL_OK)
        lost(vc, e);
}

/* What a problem document says; an answer that is none is no answer. */
pl_err pl_problem_read(struct pl_report_vault *seen, struct pl_diagnosis *out, struct pl_api_in *in)
{
    struct pl_api_problem p;
    *out = (struct pl_diagnosis){0};
    PL_TRY(pl_api_read_problem(&p, in));
    if (p.has_request_id)
        pl_b64u(seen->request_id, PL_ARR(p.request_id));
    memcpy(out->request_id, seen->request_id, sizeof(out->request_id));
    out->cause = p.cause;
    out->approvable = p.approvable;
    out->has_culprit = p.has_culprit;
    memcpy(out->culprit, p.culprit, sizeof(out->culprit));
    /* The protocol sends these two as causes of other codes. */
    PL_REQUIRE(out->cause != PL_API_CAUSE_GENERATION_AWAITED, GENERATION_AWAITED);
    PL_REQUIRE(out->cause != PL_API_CAUSE_GENERATION_STALE, GENERATION_STALE);
    snprintf(seen->detail, sizeof(seen->detail), "%s%s%s", p.has_pointer ? p.pointer : "",
             p.has_pointer && p.has_detail ? ": " : "", p.has_detail ? p.detail : "");
    const pl_err e = pl_told_err(pl_api_code_of(pl_span_str(p.code)));
    if (pl_err_code(e) == PL_E_DENIED && p.has_retry_after)
        return pl_used_up();
    if (pl_err_code(e) == PL_E_EVIDENCE_TIME || pl_err_code(e) == PL_E_RATLS_EXPIRED)
        out->cause = PL_API_CAUSE_CLOCK;
    else if (out->cause == PL_API_CAUSE_CLOCK && pl_err_code(e) != PL_E_CEREMONY_TERMS)
        out->cause = 0;
    /* One vault's wrong clock is an outage of that vault. */
    return out->cause == PL_API_CAUSE_CLOCK ? pl_for_now(e) : e;
}

static pl_err take_problem(struct pl_vc *vc, struct pl_api_in *in)
{
    struct pl_diagnosis diagnosis; /* a report has no room for it */
    const pl_err e = pl_problem_read(vc->seen, &diagnosis, in);
    vc->fan->app->approvable |= diagnosis.approvable;
    return e;
}

static void ask_again(struct pl_vc *vc)
{
    vc->repeat = false;
    vc->state = PL_VC_ASKED;
    vc->seen->step = PL_STEP_REQUEST;
    pl_err e = send(vc);
    if (e != PL_OK)
        lost(vc, e);
}

void pl_vc_ready(struct pl_vc *vc)
{
    if (vc->state == PL_VC_BINDING)
        vc->terms.took_ms = pl_now_ms() - vc->born_ms;
    vc->state = PL_VC_READY;
    if (vc->repeat)
        ask_again(vc);
    else
        vc->fan->events->ready(vc);
}

/* The outcome is not known there yet: the same request, by its key, finds out. */
static bool again(struct pl_vc *vc, pl_err e)
{
    bool worth = pl_err_code(e) == PL_E_OUTCOME_UNKNOWN && vc->idem[0] && vc->tries++ < TRIES;
    return worth && send(vc) == PL_OK;
}

static void on_binding(struct pl_vc *vc, const struct pl_response *r, bool good)
{
    pl_err e = read_body(vc, r->body, good ? take_session : take_problem);
    const bool is_early = pl_err_code(e) == PL_E_WITNESSES_AWAITED; /* it can be asked again */
    /* Only these two outcomes lead to a request. A locked vault names no protocol at all. */
    if ((e == PL_OK || is_early) && !pl_protocol_is_current(r->protocol))
        pl_vc_fail(vc, PL_FAIL(VAULT_RELEASE));
    else if (e == PL_OK || (vc->fan->inspects && is_early))
        pl_vc_ready(vc);
    else if (is_early)
        fail_call(vc, e);
    else if (good || !(busy(vc, r, e) || expired(vc, e)))
        pl_vc_fail(vc, e);
}

static void on_answer(struct pl_vc *vc, const struct pl_response *r)
{
    bool good = r->status >= 200 && r->status < 300;
    if (vc->state == PL_VC_BINDING) {
        on_binding(vc, r, good);
        return;
    }
    if (good) {
        vc->fan->defers_spares &= r->spread != 0;
        vc->fan->events->answer(vc, r->body);
        return;
    }
    pl_err e = read_body(vc, r->body, take_problem);
    if (again(vc, e) || busy(vc, r, e) || expired(vc, e))
        return;
    if (pl_err_code(e) == PL_E_SESSION_EXPIRED && vc->link)
        pl_link_close(vc->link);
    if (!vc->fan->tolerates_refusals) {
        fail_call(vc, e);
        return;
    }
    vc->fan->refusals++;
    vc->seen->detail[0] = '\0';
    pl_vc_done(vc);
}

/* ---- the link ---- */

static pl_err on_established(struct pl_link *l)
{
    struct pl_vc *vc = pl_link_user(l);
    const struct pl_claims before = vc->session.leaf;
    vc->refused = false;
    pl_err e = verify_leaf(vc);
    if (e != PL_OK && !(pl_err_code(e) == PL_E_VAULT_OTHER && verify_other(vc)))
        return e;
    /* It was chosen for what it was: the same program on the same machine. */
    if (e == PL_OK && vc->repeat && !pl_claims_same_instance(&before, &vc->session.leaf))
        e = PL_FAIL(SESSION_INSTANCE);
    if (e == PL_OK)
        e = pl_vc_accept(vc, pl_session_leaf_claims(&vc->session));
    if (e != PL_OK) { /* an observer may still want this vault, and others need not try it */
        fail_call(vc, e);
        return PL_OK;
    }
    vc->state = PL_VC_BIND;
    vc->moved_ms = pl_now_ms();
    vc->seen->step = PL_STEP_SESSION;
    return PL_OK;
}

static void on_response(struct pl_link *l, uint32_t stream, const struct pl_response *r, pl_err why)
{
    struct pl_vc *vc = pl_link_user(l);
    (void)stream;
    if (vc->state == PL_VC_FAILED || vc->state == PL_VC_DONE)
        return;
    if (r)
        on_answer(vc, r);
    else
        lost(vc, why);
}

static void on_closed(struct pl_link *l, pl_err why)
{
    struct pl_vc *vc = pl_link_user(l);
    vc->link = NULL;
    if (vc->state != PL_VC_DONE && vc->state != PL_VC_FAILED && vc->state != PL_VC_WAIT)
        lost(vc, why == PL_OK ? PL_FAIL(NET_CLOSED) : why);
}

static const struct pl_link_events events = {
    .on_established = on_established, .on_response = on_response, .on_closed = on_closed};

static bool handshake_waits(const void *user)
{
    return pl_spare_handshakes_wait(((const struct pl_vc *)user)->fan);
}

static pl_err connect_to(struct pl_vc *vc, const struct pl_link_events *on)
{
    struct pl_tls_ctx *tls;
    vc->state = PL_VC_CONNECTING;
    vc->kept = false;
    vc->born_ms = vc->moved_ms = pl_now_ms();
    PL_TRY(pl_link_terms_set_caller(vc));
    PL_TRY(pl_leaf_new(app_of(vc), &vc->caller, &tls));
    const struct pl_link_config cfg = {.address = vc->place.endpoint,
                                       .tls = tls,
                                       .events = on,
                                       .user = vc,
                                       .connect_ms = left_ms(vc),
                                       .handshake_waits = handshake_waits};
    pl_err e = pl_link_open(app_of(vc)->loop, &vc->link, &cfg);
    pl_tls_ctx_free(tls); /* the link holds it */
    return e;
}

static void connect_anew(struct pl_vc *vc)
{
    vc->seen->step = PL_STEP_CONNECT;
    pl_err e = connect_to(vc, &events);
    if (e != PL_OK)
        pl_vc_fail(vc, e);
}

void pl_vc_go_on(struct pl_vc *vc)
{
    if (vc->link && vc->repeat) {
        ask_again(vc);
        return;
    }
    pl_pool_drop(app_of(vc), vc->place.endpoint);
    connect_anew(vc);
}

void pl_fan_connect(struct pl_fan *f, size_t i)
{
    struct pl_vc *vc = &f->vc[i];
    vc->state = PL_VC_CONNECTING;
    if (pl_gives_up(f->app, &vc->place, 0)) {
        pl_vc_fail(vc, PL_FAIL(NET_DEADLINE));
        return;
    }
    if (!f->probes && pl_pool_take(vc, &events)) { /* if it is bound, the next step says so */
        vc->seen->step = vc->state == PL_VC_CONNECTING ? PL_STEP_CONNECT : PL_STEP_SESSION;
        return;
    }
    vc->seen->step = PL_STEP_CONNECT;
    const pl_err e = f->probes ? PL_OK : pl_pool_known_refusal(vc);
    if (e == PL_OK)
        connect_anew(vc);
    else
        pl_vc_fail(vc, e);
}

pl_err pl_vc_open_unverified(struct pl_vc *vc, const struct pl_link_events *on)
{
    PL_ASSERT(vc->fan->verifies_later && !vc->fan->anchor);
    return pl_pool_take(vc, on) ? PL_OK : connect_to(vc, on);
}

/* A link from the pool keeps the terms under which it was verified. */
pl_err pl_vc_verify_late(struct pl_vc *vc, struct pl_span session)
{
    if (vc->state == PL_VC_CONNECTING) {
        PL_TRY(verify_leaf(vc));
    } else if (vc->state == PL_VC_BINDING) {
        PL_REQUIRE(pl_link_terms_have_trust(&vc->terms, app_of(vc), vc->session.leaf.tee),
                   SESSION_EXPIRED);
        PL_TRY(read_body(vc, session, take_session));
    }
    vc->state = PL_VC_BIND;
    return PL_OK;
}
