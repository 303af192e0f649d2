#include "tools/cli/asking.h"
#include "platform/failure.h"
#include "platform/platform.h"
#include "private/cleanup.h"
#include "private/explain.h"
#include "private/restore.h"
#include "private/uses.h"
#include "tools/console/send.h"

#include <poll.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum {
    POLL_MS = 2000,
    SLOW_POLL_MS = 15 * 1000, /* after a quarter of an hour */
    PROMPT_MS = 15 * 60 * 1000,
    EXAMINE_MS = 20 * 1000, /* the first time; the vaults log it, so it gets ever rarer */
    RENEW_S = 2 * TOOL_REQUEST_MARGIN_S,
    RENEW_USE_S = TOOL_REQUEST_MARGIN_S + 20, /* a use has only minutes, so it needs them all */
    WAIT_S = 12 * 3600, /* after which a forgotten command no longer renews its consent */
};

void tool_asking_end(struct tool_asking *a)
{
    pl_waiting_close(a->request);
    tool_requests_end(&a->session);
}

/* A shell with job control makes each command that is typed the leader of a process group. A
 * program that provides a terminal for one command makes it the leader of a session too. */
bool tool_is_typed(const struct tool *t)
{
    return !t->json && !tool_nth_if_taken(t, "yes", 0) && isatty(STDERR_FILENO) &&
           getpgrp() == getpid() && getsid(0) != getpid() && tcgetpgrp(STDERR_FILENO) == getpid();
}

bool tool_may_ask(const struct tool *t)
{
    static const char *const others[] = {"out",     "request",  "approval",
                                         "console", "identity", "token"};
    for (size_t i = 0; i < sizeof(others) / sizeof(*others); i++)
        if (tool_nth_if_taken(t, others[i], 0))
            return false;
    const char *as = tool_nth_if_taken(t, "as", 0);
    return pl_team_is_folder(tool_home_name(t)) && (!as || strcmp(as, "owner") == 0);
}

/* ---- Posting --------------------------------------------------------------------------------- */

/* An earlier request for keys is worth keeping only for the approvals that it has collected. */
static bool is_worth_keeping(struct tool_requests *r, const struct pl_waiting *earlier)
{
    size_t n;
    struct pl_approval *const *item = pl_waiting_items(earlier, &n);
    return !pl_waiting_about(earlier)->keys ||
           (pl_approval_about(item[0])->signatures > 0 &&
            pl_waiting_valid_until(earlier) - time(NULL) > TOOL_REQUEST_MARGIN_S &&
            tool_requests_examine(r, earlier) == PL_OK);
}

static pl_err post(struct tool_asking *a, struct tool *t)
{
    struct pl_waiting *earlier PL_CLEANUP(pl_waiting_cleanup) = NULL;
    struct tool_requests *r = &a->session;
    if (!r->t)
        PL_TRY(tool_requests_begin(r, t));
    PL_TRY(tool_requests_key(r));
    PL_TRY(pl_waiting_check(a->request, r->team));
    /* Colleagues find the keys in the same way, so one that is not found here cannot wait. */
    PL_TRY(tool_requests_examine(r, a->request));
    PL_TRY(pl_waiting_seal(a->request, r->keys.hsm, r->key));
    if (pl_hsm_awaits_restore(r->keys.hsm))
        return pl_hsm_explain(PL_FAIL(RESTORE_AWAITED), "the team awaits a restore");
    PL_TRY(pl_waiting_find_same(&earlier, a->request, r->keys.hsm, r->team));
    if (earlier && is_worth_keeping(r, earlier)) {
        struct pl_waiting *unused = a->request;
        a->request = earlier;
        earlier = unused;
        return PL_OK;
    }
    PL_TRY(pl_waiting_post(a->request, r->keys.hsm));
    if (earlier)
        (void)!pl_waiting_remove(earlier, r->keys.hsm); /* it stays harmless, and lapses */
    return PL_OK;
}

static bool is_approved(const struct pl_waiting *w)
{
    return !pl_waiting_is_portable(w) && !pl_waiting_missing(w);
}

static void note_outcome(struct tool_asking *a, const struct tool *t, pl_err e)
{
    a->state = e != PL_OK ? TOOL_UNASKED : is_approved(a->request) ? TOOL_APPROVED : TOOL_ASKED;
    a->may_pass = pl_err_is_outage(e);
    if (e != PL_OK)
        tool_note(t, "the request cannot wait in the vaults: %s [%s]",
                  *pl_hsm_detail() ? pl_hsm_detail() : pl_error_text(e), pl_error_name(e));
}

void tool_ask(struct tool_asking *a, struct tool *t) { note_outcome(a, t, post(a, t)); }

static void tell(const struct tool_asking *a, const char *then)
{
    char whom[TOOL_AWAITED_SIZE];
    const struct pl_waiting *w = a->request;
    const size_t missing = pl_waiting_missing(w);
    if (missing)
        tool_note(a->session.t, "request %s waits until %s run%s `pleiad approve`%s",
                  pl_waiting_about(w)->code, tool_request_awaited(whom, w), missing > 1 ? "" : "s",
                  then);
    else
        tool_note(a->session.t, "the quorum has signed request %s; `pleiad approve` completes it",
                  pl_waiting_about(w)->code);
}

void tool_asking_tell(const struct tool_asking *a)
{
    const int64_t left_s = pl_waiting_valid_until(a->request) - time(NULL) - TOOL_REQUEST_MARGIN_S;
    char then[80] = "";
    if (!pl_waiting_is_portable(a->request))
        (void)snprintf(then, sizeof(then), "; then repeat this command, within %d minutes from now",
                       (int)((left_s + 30) / 60));
    tell(a, then);
}

void tool_asking_save(const struct tool_asking *a)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_WAITING_FILE_BYTES);
    const struct pl_waiting_info *info = pl_waiting_about(a->request);
    const struct tool *t = a->session.t;
    char path[64];
    (void)snprintf(path, sizeof(path), "request-%.4s.json", info->code);
    if (!*info->requester || !pl_waiting_is_portable(a->request)) {
        tool_note(t, "write it to files with --out FOLDER instead");
        return;
    }
    pl_err e = pl_waiting_write(&text, a->request);
    if (e == PL_OK)
        e = pl_file_write(path, pl_wr_span(&text), 0644, PL_FILE_NEW);
    if (e == PL_OK)
        tool_note(t, "nothing has changed yet: send %s to a colleague, for `pleiad approve %s`",
                  path, path);
    else
        (void)tool_fail(t, path, e);
}

void tool_asking_close(struct tool_asking *a)
{
    (void)!pl_waiting_remove(a->request, a->session.keys.hsm); /* it lapses within the hour */
}

/* ---- Waiting --------------------------------------------------------------------------------- */

/* Sets the state to TOOL_COMPLETED if the change has been made. */
static pl_err examine(struct tool_asking *a)
{
    struct tool_requests *r = &a->session;
    const struct pl_waiting_info *info = pl_waiting_about(a->request);
    const struct pl_approval *roster = pl_waiting_roster(a->request);
    PL_TRY(info->keys ? tool_requests_examine(r, a->request) : PL_OK);
    const bool keys_done = !info->keys || tool_requests_are_done(r);
    PL_TRY(roster ? tool_requests_reopen(r) : PL_OK);
    if (!roster ||
        memcmp(pl_team_about(r->team)->roster_sha256, pl_approval_about(roster)->challenge,
               PL_SHA256_BYTES) == 0 ||
        pl_waiting_outlasts_roster(a->request, r->team))
        a->state = keys_done ? TOOL_COMPLETED : a->state;
    else if (pl_team_about(r->team)->serial > info->serial)
        return pl_hsm_explain(PL_FAIL(ROSTER_STALE), "another change of the team has overtaken "
                                                     "it; repeat the command");
    return PL_OK;
}

static pl_err renew(struct tool_asking *a)
{
    struct pl_waiting *next PL_CLEANUP(pl_waiting_cleanup) = NULL;
    struct pl_waiting *old = a->request;
    PL_TRY(tool_requests_reopen(&a->session));
    PL_TRY(tool_requests_renew(&next, &a->session, old, false));
    if (tool_requests_are_done(&a->session))
        return examine(a);
    PL_TRY(tool_requests_replace(&a->session, old, next));
    a->request = next;
    next = old;
    tool_note(a->session.t, "the request was about to expire, and now waits as %s",
              pl_waiting_about(a->request)->code);
    return PL_OK;
}

/* Whoever gives --minutes has chosen when their consent ends. */
static pl_err keep_valid(struct tool_asking *a)
{
    const int64_t left_s = pl_waiting_valid_until(a->request) - time(NULL);
    const int64_t renew_s = pl_waiting_about(a->request)->is_use ? RENEW_USE_S : RENEW_S;
    if (!tool_nth_if_taken(a->session.t, "minutes", 0))
        return left_s < renew_s ? renew(a) : PL_OK;
    return left_s > TOOL_REQUEST_MARGIN_S
               ? PL_OK
               : pl_hsm_explain(PL_FAIL(STATEMENT_EXPIRED), "nobody has approved it in time");
}

static pl_err poll_once(struct tool_asking *a, bool examines)
{
    bool gone = false;
    PL_TRY(pl_waiting_refresh(&gone, a->request, a->session.keys.hsm));
    const bool approved = !gone && is_approved(a->request);
    PL_TRY(gone || approved || examines ? examine(a) : PL_OK);
    if (a->state == TOOL_COMPLETED)
        return PL_OK;
    if (gone)
        return pl_hsm_explain(PL_FAIL(STATEMENT_SPENT),
                              "it was declined, withdrawn or replaced before the change was "
                              "complete; `pleiad status` shows what waits now");
    a->state = approved ? TOOL_APPROVED : a->state;
    return approved ? PL_OK : keep_valid(a);
}

int tool_asking_wait(struct tool_asking *a)
{
    const struct tool *t = a->session.t;
    const int64_t until_s = time(NULL) + (a->wait_s ? a->wait_s : WAIT_S);
    const int64_t began_ms = pl_clock_mono_ms();
    int64_t examine_ms = EXAMINE_MS;
    char subject[32];
    (void)fflush(stdout);
    tell(a, "");
    if (tool_is_typed(t))
        tool_note(t, "waiting for that; if you press Ctrl-C, the request stays%s",
                  pl_waiting_about(a->request)->keys && !pl_waiting_about(a->request)->is_use
                      ? ", and your signature lasts for an hour"
                      : "");
    while (a->state == TOOL_ASKED) {
        const int64_t waited_ms = pl_clock_mono_ms() - began_ms;
        const bool examines = waited_ms >= examine_ms;
        examine_ms = examines ? 2 * waited_ms : examine_ms;
        (void)poll(NULL, 0, waited_ms < PROMPT_MS ? POLL_MS : SLOW_POLL_MS);
        if (time(NULL) > until_s) {
            tool_note(t, "the request was not approved in time, so this command ends");
            return TOOL_REFUSED;
        }
        const pl_err e = poll_once(a, examines);
        if (e == PL_OK || tool_exit_for(e) != TOOL_REFUSED) /* an outage may end */
            continue;
        (void)snprintf(subject, sizeof(subject), "request %s", pl_waiting_about(a->request)->code);
        const int code = tool_request_fail(t, subject, e);
        if (tool_request_is_void(e))
            tool_asking_close(a);
        return code;
    }
    return -1;
}

/* ---- Uses ------------------------------------------------------------------------------------ */

int64_t tool_use_wait_s(const struct tool *t)
{
    const uint64_t unless_given = tool_is_typed(t) ? WAIT_S : 0;
    return (int64_t)(tool_takes(t, "wait") ? tool_number(t, "wait", unless_given) : unless_given);
}

static pl_err post_use(struct tool_asking *a, struct tool *t, const struct tool_attempt *use)
{
    struct pl_approval *item PL_CLEANUP(pl_approval_cleanup) = NULL;
    if (use->obstacle)
        return pl_hsm_explain(PL_FAIL(APPROVAL_OP), "%s", use->obstacle);
    PL_TRY(use->request(&item, use->arg));
    PL_TRY(tool_claim_request(item, t));
    PL_TRY(tool_requests_begin(&a->session, t));
    PL_TRY(pl_waiting_add_use(&a->request, a->session.keys.hsm, item));
    return post(a, t);
}

/* After an outage the request stays, so that a repeated command can try its approvals. */
static pl_err run_approved(struct tool_asking *a, const struct tool_attempt *use)
{
    size_t n;
    const struct pl_bytes approval = pl_approval_bytes(pl_waiting_items(a->request, &n)[0]);
    const pl_err e = use->run(use->arg, &approval);
    const struct pl_failure result = *pl_failure_last();
    if (e == PL_OK || tool_exit_for(e) == TOOL_REFUSED)
        tool_asking_close(a);
    (void)pl_failure_restore(&result);
    return e;
}

int tool_attempt_use(pl_err *out_error, struct tool *t, const struct tool_attempt *use)
{
    struct tool_asking a PL_CLEANUP(tool_asking_end) = {.wait_s = tool_use_wait_s(t)};
    *out_error = use->run(use->arg, NULL);
    const struct pl_failure denial = *pl_failure_last();
    if (*out_error == PL_OK || !denial.diagnosis.approvable || !tool_may_ask(t))
        return -1;
    note_outcome(&a, t, post_use(&a, t, use));
    if (a.state == TOOL_UNASKED) {
        (void)pl_failure_restore(&denial);
        return -1;
    }
    if (a.state == TOOL_ASKED && !a.wait_s) {
        tool_asking_tell(&a);
        return TOOL_REFUSED;
    }
    const int code = a.state == TOOL_ASKED ? tool_asking_wait(&a) : -1;
    if (code < 0)
        *out_error = run_approved(&a, use);
    return code;
}
