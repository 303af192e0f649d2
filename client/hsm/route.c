#include "client/hsm/route.h"
#include "client/hsm/failover.h"
#include "client/hsm/redial.h"
#include "client/hsm/silence.h"

#include <string.h>

enum { BACKLOG_MAX = 1024 }; /* of dispensable requests that wait for a slow vault */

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
    if (!pl_redial_explain(detail, x, seen.why))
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
    pl_redial_note(x, seen);
    if (pl_failover_next(all, x, x->refusal != NULL) < x->replicas || pl_route_follow(x, true)) {
        pl_channels_route(all, x);
    } else if (x->refusal) {
        x->at = x->refused_at;
        x->diagnosis = (struct pl_diagnosis){0};
        pl_route_fail(all, x, x->refusal);
    } else if (pl_redial_is_due(all->hsm, x) && pl_route_delay(all, x, PL_REDIAL_MS, seen->why)) {
        x->failed = x->absent;
    } else {
        pl_route_fail_with(all, x, *seen);
    }
}
