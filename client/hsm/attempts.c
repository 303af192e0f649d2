#include "client/hsm/attempts.h"
#include "client/base/common.h"
#include "client/hsm/silence.h"
#include "private/vault_list.h"

#include <string.h>

enum { LONGEST_PAUSE_MS = 1500, LEASE_PAUSE_MS = 400 };

static thread_local struct pl_attempts *innermost;

void pl_attempts_begin(struct pl_attempts *a, unsigned deadline_ms)
{
    const int64_t now_ms = pl_now_ms();
    *a = (struct pl_attempts){
        .outer = innermost, .start_ms = now_ms, .began_ms = now_ms, .deadline_ms = deadline_ms};
    innermost = a;
}

void pl_attempts_end(struct pl_attempts *a)
{
    PL_ASSERT(innermost == a);
    innermost = a->outer;
    pl_hsm_close(a->borrowed);
}

void pl_attempts_commit(struct pl_attempts *a)
{
    for (a = a->outer; a; a = a->outer)
        a->is_last = true;
}

/* ---- Whether the cause may pass -------------------------------------------------------------- */

/* A vault that is locked for good is passed over by the next survey. */
static bool is_final(const struct pl_attempts *a, pl_err e)
{
    return !pl_err_may_pass(e) && pl_err_outlook(e) != PL_OUTLOOK_DOUBTFUL &&
           (pl_err_class(e) != PL_C_LOCKED || a->failed);
}

/* A summary such as "too few replicas" also describes a team that has too few vaults, and a vault
 * that cannot be reached may have been waited for by an earlier call. */
static bool may_pass(const struct pl_attempts *a, const struct pl_hsm *hsm, pl_err e)
{
    if (pl_err_outlook(e) == PL_OUTLOOK_DOUBTFUL)
        return a->followed_ms != 0;
    return hsm->app->setback_ms >= a->began_ms ||
           !(pl_err_is_about(e, PL_TOPIC_SUMMARY) || pl_err_is_about(e, PL_TOPIC_NETWORK));
}

/* ---- Until when ------------------------------------------------------------------------------ */

/* Since when half of the vaults cannot be reached, or 0. */
static int64_t outage_since_ms(const struct pl_hsm *hsm)
{
    int64_t since_ms = 0;
    size_t down = 0;
    for (size_t i = 0; i < hsm->places; i++) {
        const int64_t failed_ms = pl_silence_failed_ms(hsm, &hsm->place[i]);
        down += failed_ms != 0;
        since_ms = failed_ms > since_ms ? failed_ms : since_ms;
    }
    return 2 * down >= hsm->places ? since_ms : 0;
}

/* In an outage, vaults get only the time for a restart, unless the caller chose a deadline. */
static int64_t limit_of(const struct pl_attempts *a, const struct pl_hsm *hsm)
{
    const bool is_brief = hsm->default_deadline && !a->deadline_ms && !pl_hsm_expects_restart(hsm);
    const int64_t outage_ms = is_brief ? outage_since_ms(hsm) : 0;
    int64_t until_ms = outage_ms ? outage_ms + PL_RESTART_MS : INT64_MAX;
    for (; a; a = a->outer) {
        const int64_t own_ms = a->start_ms + (a->deadline_ms ? a->deadline_ms : hsm->deadline_ms);
        until_ms = own_ms < until_ms ? own_ms : until_ms;
    }
    return until_ms;
}

static bool pause_for(struct pl_attempts *a, pl_err e)
{
    if (a->never_waits || pl_now_ms() >= a->pauses.until_ms)
        return false;
    if (a->let_go.run)
        a->let_go.run(a->let_go.arg);
    a->pauses.longest_ms =
        pl_err_code(e) == PL_E_DESCRIPTOR_BUSY ? LEASE_PAUSE_MS : LONGEST_PAUSE_MS;
    (void)pl_retry_pause(&a->pauses);
    return true;
}

/* ---- The rule -------------------------------------------------------------------------------- */

/* If the newest roster decides whether the error is final, it is read however recently it was. */
static void refresh(const struct pl_attempts *a, struct pl_hsm *hsm, pl_err e)
{
    const enum pl_code code = pl_err_code(e);
    const bool is_doubtful = pl_code_outlook(code) == PL_OUTLOOK_DOUBTFUL;
    const bool would_be_final = pl_err_outlook(e) == PL_OUTLOOK_DOUBTFUL && !a->followed_ms;
    if (would_be_final || (!a->failed && (is_doubtful || code == PL_E_RECORD_ROSTER)))
        pl_hsm_refresh_now(hsm);
    else if (code != PL_E_DESCRIPTOR_BUSY && pl_now_ms() < a->pauses.until_ms)
        pl_hsm_refresh_urgently(hsm);
}

bool pl_try_again(struct pl_attempts *a, struct pl_hsm *hsm, pl_err *e)
{
    struct pl_failure failure;
    if (*e == PL_OK || a->is_last || is_final(a, *e) || pl_engine_is_current(hsm->engine))
        return false;
    pl_failure_keep(&failure, *e);
    a->pauses.until_ms = limit_of(a, hsm);
    refresh(a, hsm, *e);
    /* An attempt under an outdated roster is repeated at once, even after the deadline. */
    const bool was_outdated = hsm->changed_ms >= a->began_ms && hsm->changed_ms != a->followed_ms;
    a->followed_ms = was_outdated ? hsm->changed_ms : a->followed_ms;
    a->failed++;
    if (was_outdated || (may_pass(a, hsm, *e) && pause_for(a, *e))) {
        a->began_ms = pl_now_ms();
        pl_hsm_enter();
        return true;
    }
    if (pl_err_outlook(*e) == PL_OUTLOOK_DOUBTFUL && a->followed_ms)
        failure.error = pl_for_now(*e);
    *e = pl_failure_restore(&failure);
    return false;
}

static bool borrow(struct pl_attempts *a, struct pl_app *app, const struct pl_anchor *anchor)
{
    struct pl_place place[PL_VAULTS_MAX];
    const size_t places = anchor->follows ? pl_anchor_places(anchor, place) : 0;
    return a->borrowed || pl_hsm_borrow(&a->borrowed, app, anchor, place, places) == PL_OK;
}

bool pl_app_try_again(struct pl_attempts *a, struct pl_app *app, const struct pl_anchor **anchor,
                      pl_err *e)
{
    char detail[sizeof(app->detail)];
    struct pl_hsm *hsm = app->locked_in;
    if (*e == PL_OK || is_final(a, *e) || !*anchor || app->no_redial)
        return false;
    if (!hsm || !pl_hsm_has_anchor(hsm, *anchor))
        hsm = borrow(a, app, *anchor) ? a->borrowed : NULL;
    memcpy(detail, app->detail, sizeof(detail));
    const bool again = hsm && pl_try_again(a, hsm, e);
    memcpy(app->detail, detail, sizeof(detail));
    if (again)
        *anchor = hsm->anchor;
    return again;
}
