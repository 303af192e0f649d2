#include "client/hsm/route.h"
#include "base/message.h"
#include "client/hsm/failover.h"
#include "client/hsm/silence.h"
#include "client/hsm/verdict.h"

#include <stdio.h>
#include <string.h>

enum { BACKLOG_MAX = 1024 }; /* of dispensable requests that wait for a slow vault */

/* ---- What failures tell ---------------------------------------------------------------------- */

/* Whether a newer vault list could explain the failure. */
static bool is_unexpected(const struct pl_exchange *x, const struct pl_report_vault *seen)
{
    return pl_code_outlook(pl_err_code(seen->why)) == PL_OUTLOOK_DOUBTFUL ||
           x->diagnosis.cause == PL_API_CAUSE_HANDED_OVER;
}

static bool is_restarting(const struct pl_report_vault *seen)
{
    const enum pl_code code = pl_err_code(seen->why);
    return code == PL_E_NET_CONNECT || code == PL_E_NET_CLOSED || code == PL_E_WITNESSES_AWAITED ||
           code == PL_E_VAULT_LOCKED || seen->why->for_now;
}

static uint64_t with_bit(uint64_t mask, uint64_t bit, bool set)
{
    return set ? mask | bit : mask & ~bit;
}

static bool lacks_witnesses(enum pl_code code)
{
    return code == PL_E_WITNESSES_AWAY || code == PL_E_WITNESSES_AWAITED;
}

/* Records that the replica in use has certainly not performed the request. */
static void note_failure(struct pl_exchange *x, const struct pl_report_vault *seen)
{
    const uint64_t replica = UINT64_C(1) << x->at;
    const enum pl_code code = pl_err_code(seen->why);
    x->failed |= replica;
    x->restarting |= is_restarting(seen);
    x->unexpected |= is_unexpected(x, seen);
    x->silent = with_bit(x->silent, replica, pl_code_is_silence(code));
    x->unwitnessed = with_bit(x->unwitnessed, replica, lacks_witnesses(code));
    x->unconfirmed = with_bit(x->unconfirmed, replica, code == PL_E_OUTCOME_UNKNOWN);
}

/* An unexpected vault is final only in a round that began after the list was read again and found
 * unchanged. A list that has just changed may already have a successor. */
static void check_list(struct pl_hsm *hsm, struct pl_exchange *x, bool doubts)
{
    if (doubts && !x->doubted_ms)
        x->doubted_ms = pl_now_ms();
    const bool is_read = doubts && hsm->refreshed_ms >= x->doubted_ms;
    x->list_checked = is_read && hsm->changed_ms < x->doubted_ms;
    if (is_read)
        x->doubted_ms = 0;
    else
        pl_hsm_refresh_start(hsm, doubts);
}

/* After every replica has failed: is there reason to expect more from another round? */
static bool is_redial_due(struct pl_hsm *hsm, struct pl_exchange *x)
{
    const bool doubts = x->unexpected && !x->list_checked && pl_hsm_can_refresh(hsm);
    const uint64_t out = x->silent | x->unwitnessed | x->unconfirmed;
    const bool outage = x->silent && pl_count_bits(out) == x->replicas;
    if (outage && x->redial_until_ms && pl_now_ms() >= x->redial_until_ms &&
        !pl_hsm_expects_restart(hsm))
        return false;
    if (x->no_redial || !(doubts || x->restarting))
        return false;
    check_list(hsm, x, doubts);
    x->unexpected = x->restarting = false;
    return pl_now_ms() + 2 * (int64_t)PL_REDIAL_MS < x->deadline_ms;
}

/* Writes a detail about all replicas if they are down or have lost their quorum. */
static bool explain_outage(char out[static PL_DETAIL_SIZE], const struct pl_exchange *x, pl_err why)
{
    const enum pl_code code = pl_err_code(why);
    struct pl_outage o = {0};
    if (!pl_code_is_silence(code) && !lacks_witnesses(code) && code != PL_E_OUTCOME_UNKNOWN)
        return false;
    for (size_t i = 0; i < x->replicas; i++)
        pl_outage_add(&o, x->replica[i].place.endpoint,
                      x->silent >> i & 1        ? PL_E_NET_CONNECT
                      : x->unwitnessed >> i & 1 ? PL_E_WITNESSES_AWAY
                      : x->unconfirmed >> i & 1 ? PL_E_OUTCOME_UNKNOWN
                                                : PL_E_OK);
    return pl_outage_detail(out, &o);
}

/* ---- Routing --------------------------------------------------------------------------------- */

void pl_route_fail_with(struct pl_channels *all, struct pl_exchange *x, struct pl_report_vault seen)
{
    char detail[PL_DETAIL_SIZE];
    if (x->replicas == 0) {
        all->pending--;
        x->done(x, seen.why, NULL, "");
        return;
    }
    const struct pl_place *place = &x->replica[x->at].place;
    memcpy(seen.vault_id, place->vault_id, sizeof(seen.vault_id));
    memcpy(seen.endpoint, place->endpoint, sizeof(seen.endpoint));
    x->diagnosis.at_vault = true;
    memcpy(x->diagnosis.vault_id, place->vault_id, sizeof(x->diagnosis.vault_id));
    if (!explain_outage(detail, x, seen.why))
        pl_vault_detail(detail, &seen);
    seen.step = seen.step ? seen.step : x->step ? x->step : PL_STEP_CONNECT;
    if (x->seen)
        *x->seen = seen;
    if (!pl_silence_has_lasted(all->hsm, place))
        pl_app_note_setback(all->hsm->app, seen.why);
    all->pending--;
    x->done(x, seen.why, NULL, detail);
}

void pl_route_fail(struct pl_channels *all, struct pl_exchange *x, pl_err why)
{
    pl_route_fail_with(all, x, (struct pl_report_vault){.why = why});
}

void pl_route_mark_down(struct pl_channel *ch, int64_t backoff_ms)
{
    ch->down = true;
    ch->failed_ms = pl_now_ms();
    ch->backoff_until_ms = ch->failed_ms + backoff_ms;
}

bool pl_route_follow(struct pl_exchange *x, bool now)
{
    if (!x->follow || !x->follow(x, now))
        return false;
    x->at = x->failed = x->absent = x->silent = x->unwitnessed = x->unconfirmed = 0;
    x->refusal = NULL;
    return true;
}

bool pl_route_is_hopeless(struct pl_channel *ch, const struct pl_exchange *x)
{
    const bool hopeless = x->timeout_ms && pl_silence_too_long(ch->silence, x->timeout_ms);
    ch->watches |= hopeless;
    return hopeless;
}

bool pl_route_is_dispensed(struct pl_channel *ch, const struct pl_exchange *x)
{
    ch->probe |= x->dispensable && ch->down;
    return x->dispensable && ch->down;
}

static void route_timer(struct pl_channels *all, struct pl_exchange *x)
{
    if (!all->stopping && x->due_ms > pl_now_ms())
        pl_queue_push(&all->delayed, x);
    else
        pl_route_fail(all, x, all->stopping ? PL_FAIL(NET_CANCELLED) : PL_OK);
}

void pl_channels_route(struct pl_channels *all, struct pl_exchange *x)
{
    x->diagnosis = (struct pl_diagnosis){0};
    if (x->replicas == 0) {
        route_timer(all, x);
        return;
    }
    pl_route_follow(x, false);
    if (x->replicas > 1) {
        const size_t up = pl_failover_next(all, x, true);
        x->at = up < x->replicas ? up : pl_failover_next(all, x, false);
    }
    pl_spread_choose(all, x);
    struct pl_channel *ch = pl_channel_of(all, x, x->at);
    if (ch && x->timeout_ms)
        pl_silence_watch(ch->silence, x->timeout_ms);
    if (all->stopping)
        pl_route_fail(all, x, PL_FAIL(NET_CANCELLED));
    else if (!ch)
        pl_route_fail(all, x, PL_FAIL(NO_MEMORY));
    else if (pl_route_is_hopeless(ch, x) || pl_route_is_dispensed(ch, x) ||
             (x->dispensable && ch->waiting.n >= BACKLOG_MAX))
        pl_route_fail(all, x, PL_FAIL(NET_DEADLINE));
    else
        pl_queue_push(&ch->waiting, x);
}

bool pl_route_delay(struct pl_channels *all, struct pl_exchange *x, int64_t ms, pl_err why)
{
    x->due_ms = pl_now_ms() + ms;
    x->delay_reason = why;
    if (x->due_ms >= x->deadline_ms)
        return false;
    pl_queue_push(&all->delayed, x);
    return true;
}

void pl_route_fail_over(struct pl_channels *all, struct pl_exchange *x,
                        const struct pl_report_vault *seen)
{
    note_failure(x, seen);
    if (pl_failover_next(all, x, x->refusal != NULL) < x->replicas || pl_route_follow(x, true)) {
        pl_channels_route(all, x);
    } else if (x->refusal) {
        x->at = x->refused_at;
        x->diagnosis = (struct pl_diagnosis){0};
        struct pl_report_vault refusal = {.why = x->refusal};
        if (x->refusal == pl_used_up())
            (void)snprintf(refusal.detail, sizeof(refusal.detail),
                           "a quota is used up at each replica that answers");
        pl_route_fail_with(all, x, refusal);
    } else if (is_redial_due(all->hsm, x) && pl_route_delay(all, x, PL_REDIAL_MS, seen->why)) {
        x->failed = x->absent;
    } else {
        pl_route_fail_with(all, x, *seen);
    }
}
