#include "vault/wait.h"
#include "vault/internal.h"

uint64_t pl_known_settled(const struct pl_known *k)
{
    return k->cosigned < k->durable ? k->cosigned : k->durable;
}

struct pl_interval pl_known_now(struct pl_interval proved)
{
    return proved.latest_s
               ? (struct pl_interval){proved.earliest_s, proved.latest_s + PL_TIME_AHEAD_S}
               : PL_TIME_UNKNOWN;
}

static bool may_run_ahead(enum pl_op op)
{
    const struct pl_op_row *row = pl_op_row(op);
    return row->gives == PL_GIVES_RESULT && !row->changes;
}

pl_err pl_wait_begin(struct pl_wait *out, enum pl_op op, bool away)
{
    const struct pl_op_row *row = pl_op_row(op);
    const bool look = may_run_ahead(op);
    *out = (struct pl_wait){.witnessed = !look && !away,
                            .pending = !look && away,
                            .looks = look,
                            .now = {0, INT64_MAX}};
    PL_REQUIRE(!out->pending || row->narrows, WITNESSES_AWAY);
    return PL_OK;
}

/* ---- time ---- */

bool pl_wait_is_provisional(const struct pl_turn *t)
{
    return t->call.op == PL_OP_REPLICATE && t->creator && !t->statements;
}

bool pl_wait_timed(const struct pl_turn *t)
{
    const struct pl_op_row *op = pl_op_row(t->call.op);
    const bool lasts = op->event == PL_EVENT_LOOK || (op->changes && !op->narrows);
    return lasts && !pl_wait_is_provisional(t) && pl_turn_timed(t);
}

bool pl_wait_roster(const struct pl_turn *t)
{
    return t->roster && (t->principal || t->team_consents) && pl_op_row(t->call.op)->changes &&
           pl_policy_names_team(t->policy->policy) && !pl_wait_is_provisional(t);
}

/* A parcel has to be opened first, so that its source can be asked during the round. */
bool pl_wait_foreseen(const struct pl_turn *t)
{
    const enum pl_op op = t->call.op;
    return (op == PL_OP_CREATE || op == PL_OP_CEREMONY) && !t->call.explain &&
           pl_turn_is_from_manager(t) &&
           (op == PL_OP_CEREMONY || !pl_span_contains(t->call.body, "\"parcel\""));
}

bool pl_wait_continues(const struct pl_turn *t)
{
    const enum pl_op op = t->call.op;
    if (!t->record)
        return false;
    if (op == PL_OP_ROTATE)
        return t->version == 0;
    return (op == PL_OP_ACTIVATE || op == PL_OP_CEREMONY) && t->record->state == PL_STATE_PREPARED;
}

uint64_t pl_turn_roster(const struct pl_turn *t) { return t->roster ? t->roster->m.serial : 0; }

uint64_t pl_turn_holds(const struct pl_turn *t)
{
    const bool gives = pl_op_is_use(t->call.op) || t->call.op == PL_OP_EXPORT || t->call.voucher;
    return gives ? t->holds : 0;
}

bool pl_wait_in_vain(const struct pl_turn *t, bool away)
{
    const bool look = may_run_ahead(t->call.op) && !t->call.explain;
    const bool uses_up = t->change.spends > 0 || (t->counted > 0 && pl_turn_ahead(t) == 0);
    return away && look && uses_up && pl_turn_known(t);
}

struct pl_wait pl_wait_hold(const struct pl_known *k)
{
    return (struct pl_wait){.size = k->shown + 1, .witnessed = true, .now = pl_known_now(k->time)};
}

bool pl_wait_proved(const struct pl_wait *w, const struct pl_known *k, struct pl_interval *out_now)
{
    *out_now = (struct pl_interval){w->now.earliest_s, k->time.latest_s};
    return w->size <= k->cosigned;
}

/* ---- ahead of witnesses ---- */

bool pl_wait_ahead(const struct pl_wait *w, const struct pl_known *k)
{
    return w->looks && w->size > k->cosigned;
}

/* Sizes ascend, though workers may come here in another order than they wrote: so all before one
 * that is cosigned are. */
static void add(struct pl_looks *l, uint64_t size)
{
    const uint64_t last = l->n ? l->size[(l->n - 1) % PL_UNWITNESSED_MAX] : 0;
    l->size[l->n++ % PL_UNWITNESSED_MAX] = size > last ? size : last;
}

void pl_wait_suspend(struct pl_looks *looks, const struct pl_turn *t, const struct pl_known *k)
{
    if (pl_op_row(t->call.op)->narrows && looks->suspended_until <= k->shown)
        looks->suspended_until = k->shown + 1;
}

pl_err pl_wait_show(struct pl_wait *w, struct pl_looks *looks, const struct pl_turn *t,
                    const struct pl_known *k)
{
    const bool suspended = looks->suspended_until > k->cosigned && pl_op_is_use(t->call.op);
    const bool waits = t->witnessed || suspended || k->alone_ms > PL_UNWITNESSED_MS;
    const uint32_t most = waits ? 0 : pl_turn_ahead(t);
    const size_t acts = t->permit.items ? t->permit.items : 1;
    const uint64_t oldest = looks->n + PL_UNWITNESSED_MAX - most + acts - 1;
    /* Holdings without items show nothing that a policy governs, and are needed most when the
     * witnesses are lost. */
    if (!pl_wait_ahead(w, k) || (t->call.holdings && !t->call.history && t->listed == 0))
        return PL_OK;
    if (most >= acts && looks->size[oldest % PL_UNWITNESSED_MAX] <= k->cosigned) {
        for (size_t i = 0; i < acts; i++)
            add(looks, w->size);
        return PL_OK;
    }
    w->witnessed = true;
    PL_REQUIRE(!k->away, WITNESSES_AWAY);
    return PL_OK;
}

/* ---- the answer ---- */

bool pl_wait_is_outdated(const struct pl_wait *w, const struct pl_known *k)
{
    return (w->roster && w->roster != k->roster) || (w->holds && w->holds != k->holds);
}

enum pl_leaves pl_wait_over(const struct pl_wait *w, const struct pl_known *k)
{
    if (w->size > (w->witnessed ? pl_known_settled(k) : k->durable))
        return PL_STAYS;
    const bool overtaken = w->now.latest_s < k->time.latest_s || pl_wait_is_outdated(w, k);
    return w->witnessed && overtaken ? PL_OVERTAKEN : PL_LEAVES;
}
