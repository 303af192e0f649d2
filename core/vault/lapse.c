/* What time ends. Keys go by an entry in the log, so that a clock set back does not bring them
 * again. Spent statements and used grants are forgotten once an entry has raised the floor of time
 * above their expiry, and whatever expires at or below the floor is refused for good.
 *
 * The floor never falls. So that a clock that was ahead does not block fresh approvals afterwards,
 * it rises only just above the spent statements that have expired. Grants wait for it. */
#include "vault/holds/numbered.h"
#include "vault/member/member.h"

#include <string.h>

int64_t pl_ends_after(struct pl_interval now, int64_t s)
{
    int64_t end;
    return __builtin_add_overflow(now.latest_s, s, &end) ? INT64_MAX : end;
}

bool pl_record_lapsed(const struct record *r, struct pl_interval now)
{
    bool ends = r->state == PL_STATE_PREPARED || r->state == PL_STATE_DELETED;
    return ends && now.earliest_s > r->ends_s;
}

bool pl_never_came(int64_t s, struct pl_interval now)
{
    return now.latest_s < INT64_MAX - 86400 && s > now.latest_s + 86400;
}

static void forget_caller(struct pl_vault *v, const uint8_t *caller)
{
    uint64_t *n = pl_map_get(&v->callers, caller);
    if (n && --*n == 0)
        pl_map_remove(&v->callers, caller);
}

/* The tables that are swept, and where their values keep the time at which they end. */
enum { SPENT, GRANTS, IDEM, SWEPT };
static const size_t ends_at[SWEPT] = {
    [GRANTS] = offsetof(struct grant_value, exp_s),
    [IDEM] = offsetof(struct idem_value, ends_s),
};

/* Forgets what it may in the next part of a table. Returns the floor under which the expired spent
 * statements there could be forgotten too, or INT64_MIN. */
static int64_t sweep(struct pl_vault *v, unsigned table, struct pl_interval now)
{
    struct pl_map *const maps[SWEPT] = {&v->spent, &v->grants, &v->idem};
    /* A remembered answer authorises nothing, so the clock alone ends it. */
    const int64_t forget_before_s = table == IDEM ? now.earliest_s : v->floor_s;
    size_t at = 0;
    const uint8_t *key;
    void *value;
    int64_t wanted_s = INT64_MIN;
    while (pl_map_next(maps[table], v->sweep_part, &at, &key, &value)) {
        int64_t ends_s;
        memcpy(&ends_s, (uint8_t *)value + ends_at[table], sizeof(ends_s));
        if (table == SPENT && ends_s < now.earliest_s && ends_s >= wanted_s)
            wanted_s = ends_s + 1;
        if (ends_s >= forget_before_s)
            continue;
        if (table == IDEM)
            forget_caller(v, ((struct idem_value *)value)->caller);
        pl_map_remove_at(maps[table], v->sweep_part, &at);
    }
    return wanted_s;
}

/* Sweeps the next parts of all tables, and returns the highest floor that one of them wants. */
static int64_t sweep_parts(struct pl_vault *v, struct pl_interval now)
{
    int64_t wanted_s = INT64_MIN;
    for (int i = 0; i < SWEEP_PARTS; i++) {
        for (unsigned table = 0; table < SWEPT; table++) {
            const int64_t floor_s = sweep(v, table, now);
            wanted_s = floor_s > wanted_s ? floor_s : wanted_s;
        }
        pl_open_rounds_sweep(v, v->sweep_part, now);
        pl_numbered_sweep(v, v->sweep_part, now);
        v->sweep_part = (v->sweep_part + 1) % PL_MAP_PARTS;
    }
    return wanted_s;
}

/* Whether this floor is worth an entry of its own. */
static bool is_due(const struct pl_vault *v, struct pl_interval now, int64_t floor_s)
{
    int64_t next_s;
    return floor_s > v->floor_s &&
           (__builtin_add_overflow(v->floor_s, FLOOR_STEP_S, &next_s) || now.earliest_s >= next_s);
}

struct change pl_lapse_entry(const struct pl_vault *v, struct pl_interval now, int64_t floor_s)
{
    int64_t earliest_s = floor_s > v->floor_s ? floor_s : v->floor_s;
    earliest_s = earliest_s > 0 ? earliest_s : 0;
    now.earliest_s = earliest_s < now.earliest_s ? earliest_s : now.earliest_s;
    return (struct change){.kind = PL_ENTRY_LAPSE, .now = now};
}

/* Handles of lapsed keys among the next SWEEP_STEP of the order; how many. */
static size_t find_lapsed(struct pl_vault *v, struct pl_interval now, uint8_t *out)
{
    struct record *r[SWEEP_STEP];
    size_t found = 0, n = pl_order_from(&v->order, r, SWEEP_STEP, v->sweep_order);
    for (size_t i = 0; i < n; i++)
        if (pl_record_lapsed(r[i], now))
            memcpy(out + PL_HANDLE_BYTES * found++, r[i]->handle, PL_HANDLE_BYTES);
    v->sweep_order = n == SWEEP_STEP ? r[n - 1]->born + 1 : 0;
    return found;
}

pl_err pl_vault_lapse(struct pl_vault *v, const struct pl_log *log, struct pl_interval now,
                      bool *out_more)
{
    uint8_t handles[SWEEP_STEP * PL_HANDLE_BYTES], body[sizeof(handles) + 256];
    struct pl_wr w = pl_wr_fixed(body, sizeof(body));
    const int64_t floor_s = sweep_parts(v, now);
    struct change ch = pl_lapse_entry(v, now, floor_s);
    ch.lapsed = pl_span(handles, find_lapsed(v, now, handles) * PL_HANDLE_BYTES);
    *out_more = v->sweep_part != 0;
    if (ch.lapsed.n == 0 && !is_due(v, now, floor_s))
        return PL_OK;
    PL_TRY(pl_change_write(&w, &ch));
    PL_TRY(log->room(log->ctx, 1, w.n));
    pl_vault_apply(v, &ch, log->append(log->ctx, ch.kind, pl_wr_span(&w)), NULL);
    return PL_OK;
}
