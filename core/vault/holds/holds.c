/* The state of a vault's holds: adopting and discarding them, and noting the copies that have made
 * a hold's change. */
#include "vault/internal.h"

#include <stdlib.h>
#include <string.h>

void pl_obeyed_put(struct obeyed *o)
{
    if (--o->refs)
        return;
    pl_hold_free(o->hold);
    free(o);
}

void pl_holds_free(struct holds *h)
{
    for (size_t i = 0; i < h->n + h->ended; i++)
        pl_obeyed_put(h->at[i]);
    free(h->at);
    pl_retired_builds_put(h->retired);
}

/* The position of the first hold whose id is not below this one. */
static size_t position_for(const struct holds *h, const uint8_t id[static PL_HOLD_ID])
{
    size_t low = 0;
    for (size_t high = h->n; low < high;) {
        const size_t middle = low + (high - low) / 2;
        if (memcmp(h->at[middle]->hold->id, id, PL_HOLD_ID) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

struct obeyed *pl_holds_find(const struct holds *h, const uint8_t id[static PL_HOLD_ID])
{
    const size_t i = position_for(h, id);
    return i < h->n && memcmp(h->at[i]->hold->id, id, PL_HOLD_ID) == 0 ? h->at[i] : NULL;
}

/* ---- What follows from the holds ------------------------------------------------------------- */

static size_t filter_bit(const uint8_t *tag) { return (size_t)tag[0] << 8 | tag[1]; }

bool pl_holds_may_name(const struct holds *h, const struct record *r)
{
    const size_t bit = filter_bit(r->handle);
    return (h->filter[bit / 8] >> bit % 8 & 1) != 0;
}

/* For a hold that is in force. NULL if the roster has kept it. */
static uint32_t *unkept_count(struct holds *h, const struct pl_hold *hold,
                              const struct pl_roster *roster)
{
    return pl_hold_is_kept(hold, roster)
               ? NULL
               : &h->unkept[__builtin_ctz(pl_hold_signer(hold, roster)->admin_bit)];
}

static void add_to_filter(struct holds *h, const struct pl_hold *hold)
{
    for (size_t at = 0; at < hold->m.keys.n; at += PL_HOLD_TAG) {
        const size_t bit = filter_bit(hold->m.keys.p + at);
        h->filter[bit / 8] |= (uint8_t)(1U << bit % 8);
    }
}

static void count_hold(struct holds *h, const struct pl_hold *hold, const struct pl_roster *roster)
{
    uint32_t *unkept = unkept_count(h, hold, roster);
    if (unkept && ++*unkept > PL_HOLDS_FLOOD)
        h->flooded |= UINT32_C(1) << (unkept - h->unkept);
    h->everything |= hold->m.subject == PL_API_HOLD_EVERYTHING || h->flooded;
    h->members |= hold->m.subject == PL_API_HOLD_MEMBER;
    add_to_filter(h, hold);
}

static void check_complete(struct holds *h, const struct pl_roster *roster)
{
    const struct pl_span kept = roster->manifest.kept;
    h->incomplete = false;
    for (size_t at = 0; at < kept.n; at += PL_HOLD_ID)
        h->incomplete |= !pl_holds_find(h, kept.p + at);
    h->digested = false;
}

static size_t count_retirements(const struct holds *h)
{
    size_t n = 0;
    for (size_t i = 0; i < h->n; i++)
        n += h->at[i]->hold->m.subject == PL_API_HOLD_BUILD;
    return n;
}

/* Replaces h->retired by the builds of the holds in force, and that of `added` unless it is NULL.
 */
static pl_err list_retired(struct holds *h, const struct pl_hold *added)
{
    const size_t room = count_retirements(h) + (added != NULL);
    struct pl_retired_builds *next =
        room ? calloc(1, sizeof(*next) + (room + 1) * sizeof(*next->at)) : NULL;
    PL_REQUIRE(next || !room, NO_MEMORY);
    for (size_t i = 0; next && i < h->n; i++)
        next->n += pl_hold_retires(&next->at[next->n], h->at[i]->hold);
    if (next && added)
        next->n += pl_hold_retires(&next->at[next->n], added);
    if (next)
        next->refs = 1;
    pl_retired_builds_put(h->retired);
    h->retired = next;
    return PL_OK;
}

struct pl_retired_builds *pl_vault_retired(struct pl_vault *v)
{
    if (v->holds.retired)
        v->holds.retired->refs++;
    return v->holds.retired;
}

static void keep_ended(struct holds *h, struct obeyed *o)
{
    add_to_filter(h, o->hold);
    h->at[h->n + h->ended++] = o;
}

/* A hold that a later roster keeps after all is adopted again, like any that the vault lacks. */
static bool still_voids_approvals(const struct obeyed *o, const struct pl_roster *roster,
                                  int64_t now_s)
{
    return pl_subject_is_keys(o->hold->m.subject) &&
           now_s <= o->since_s + PL_STATEMENT_LIFE_MAX_S && pl_hold_check(o->hold, roster) != PL_OK;
}

void pl_holds_follow(struct pl_vault *v, int64_t now_s)
{
    const struct pl_roster *roster = pl_chain_head(&v->rosters);
    struct holds *h = &v->holds;
    const size_t n = h->n, all = h->n + h->ended;
    *h = (struct holds){.at = h->at,
                        .capacity = h->capacity,
                        .adopted = h->adopted,
                        .wait = h->wait,
                        .retired = h->retired,
                        .unlisted = pl_roster_takes_holds(roster) &&
                                    !pl_roster_vault(roster, v->self.vault_id)};
    for (size_t i = 0; i < n; i++) {
        struct obeyed *o = h->at[i];
        if (pl_hold_check(o->hold, roster) != PL_OK)
            continue;
        count_hold(h, o->hold, roster);
        h->at[i] = h->at[h->n];
        h->at[h->n++] = o;
    }
    for (size_t i = h->n; i < all; i++)
        if (still_voids_approvals(h->at[i], roster, now_s))
            keep_ended(h, h->at[i]);
        else
            pl_obeyed_put(h->at[i]);
    check_complete(h, roster);
    (void)list_retired(h, NULL); /* without memory the earlier list stays, which refuses more */
}

/* ---- Adopting -------------------------------------------------------------------------------- */

/* Makes room, so that insert() cannot fail. Free *out unless it is inserted. A build is refused
 * from now on, even if the hold cannot be logged. */
static pl_err reserve(struct obeyed **out, struct holds *h, const struct pl_hold *hold)
{
    *out = NULL;
    if (h->n + h->ended == h->capacity) {
        struct obeyed **more = realloc(h->at, (2 * h->capacity + 8) * sizeof(struct obeyed *));
        PL_REQUIRE(more, NO_MEMORY);
        h->at = more;
        h->capacity = 2 * h->capacity + 8;
    }
    PL_TRY(hold->m.subject == PL_API_HOLD_BUILD ? list_retired(h, hold) : PL_OK);
    *out = calloc(1, sizeof(**out) + pl_hold_keys(hold) * sizeof(*(*out)->freed));
    PL_REQUIRE(*out, NO_MEMORY);
    return PL_OK;
}

/* Takes the hold over. The signer's clock may be ahead, and the vault may learn of it late. */
static struct obeyed *fill(struct obeyed *o, struct pl_hold **hold, int64_t adopted_s)
{
    o->refs = 1;
    o->hold = *hold;
    o->since_s = adopted_s < o->hold->m.date ? adopted_s : o->hold->m.date;
    *hold = NULL;
    return o;
}

static void insert(struct pl_vault *v, struct obeyed *o)
{
    const struct pl_roster *roster = pl_chain_head(&v->rosters);
    struct holds *h = &v->holds;
    const size_t i = position_for(h, o->hold->id);
    memmove(h->at + i + 1, h->at + i, (h->n++ + h->ended - i) * sizeof(struct obeyed *));
    h->at[i] = o;
    h->adopted++;
    count_hold(h, o->hold, roster);
    check_complete(h, roster);
}

pl_err pl_vault_adopt_hold(struct pl_vault *v, const struct pl_log *log, struct pl_hold **h,
                           enum pl_hold_from from, struct pl_interval now)
{
    const struct pl_roster *roster = pl_chain_head(&v->rosters);
    const bool from_signer = from == PL_HOLD_FROM_SIGNER;
    struct obeyed *o;
    PL_TRY(pl_hold_check(*h, roster));
    PL_REQUIRE(!from_signer || (*h)->m.serial == roster->m.serial, HOLD_STALE);
    if (pl_holds_find(&v->holds, (*h)->id))
        return PL_OK;
    const uint32_t *unkept = unkept_count(&v->holds, *h, roster);
    const uint32_t most = from_signer ? PL_LIMIT_HOLDS : PL_HOLDS_FLOOD + 1;
    PL_REQUIRE(!unkept || *unkept < most, HOLD_LIMIT);
    PL_TRY(reserve(&o, &v->holds, *h));
    struct change ch = {.kind = PL_ENTRY_HOLD, .now = now, .hold = (*h)->text};
    const pl_err e = pl_vault_write(v, log, &ch);
    if (e != PL_OK) {
        free(o);
        return e;
    }
    insert(v, fill(o, h, now.latest_s));
    v->holds.wait = v->applied;
    return PL_OK;
}

uint64_t pl_vault_holds_mark(const struct pl_vault *v) { return v->holds.adopted + 1; }

uint64_t pl_vault_holds_wait(const struct pl_vault *v)
{
    return v->holds.wait > v->roster_wait ? v->holds.wait : v->roster_wait;
}

/* ---- Copies that have made the change -------------------------------------------------------- */

pl_err pl_holds_note_freed(struct pl_vault *v, const struct pl_log *log, const struct record *r,
                           struct pl_interval now)
{
    for (size_t i = 0; pl_holds_may_name(&v->holds, r) && i < v->holds.n; i++) {
        struct obeyed *o = v->holds.at[i];
        const ptrdiff_t at = pl_hold_find(o->hold, r->handle);
        if (at < 0 || o->freed[at] == r->born || !pl_copy_satisfies(r, o->hold))
            continue;
        struct change ch = {.kind = PL_ENTRY_HOLD, .now = now, .freed.born = r->born};
        memcpy(ch.freed.hold, o->hold->id, sizeof(ch.freed.hold));
        memcpy(ch.freed.tag, r->handle, sizeof(ch.freed.tag));
        const pl_err e = pl_vault_write(v, log, &ch);
        /* A change that a locked log allows is kept or lost together with this note. */
        PL_TRY(pl_err_class(e) == PL_C_LOCKED ? PL_OK : e);
        o->freed[at] = r->born;
    }
    return PL_OK;
}

/* ---- Logs and snapshots ---------------------------------------------------------------------- */

/* *out is NULL unless the hold is valid and new. The caller puts it into its place. */
static pl_err load(struct obeyed **out, struct pl_vault *v, struct pl_crypto *c,
                   struct pl_span text, int64_t adopted_s)
{
    struct pl_hold *hold PL_CLEANUP(pl_hold_cleanup) = NULL;
    const pl_err e = pl_hold_load(&hold, c, text);
    *out = NULL;
    if (e != PL_OK)
        return pl_err_code(e) == PL_E_NO_MEMORY ? e : PL_OK;
    if (pl_holds_find(&v->holds, hold->id))
        return PL_OK;
    PL_TRY(reserve(out, &v->holds, hold));
    (void)fill(*out, &hold, adopted_s);
    return PL_OK;
}

/* Returns whether the hold is in force. */
static bool place(struct pl_vault *v, struct obeyed *o)
{
    const bool in_force = pl_hold_check(o->hold, pl_chain_head(&v->rosters)) == PL_OK;
    if (in_force)
        insert(v, o);
    else
        keep_ended(&v->holds, o);
    return in_force;
}

pl_err pl_holds_replay(struct pl_vault *v, struct pl_crypto *c, const struct change *ch)
{
    struct obeyed *o = ch->hold.n ? NULL : pl_holds_find(&v->holds, ch->freed.hold);
    const ptrdiff_t at = o ? pl_hold_find(o->hold, ch->freed.tag) : -1;
    if (at >= 0) {
        o->freed[at] = ch->freed.born;
        return PL_OK;
    }
    PL_TRY(load(&o, v, c, ch->hold, ch->now.latest_s));
    PL_REQUIRE(o && place(v, o), ENTRY_BODY);
    return PL_OK;
}

/* vec the hold, i64 since_s, and u64 `freed` for each of its keys */
void pl_obeyed_write(struct pl_wr *out, const struct obeyed *o)
{
    pl_wr_vec(out, o->hold->text);
    pl_wr_be64(out, (uint64_t)o->since_s);
    for (size_t i = 0; i < pl_hold_keys(o->hold); i++)
        pl_wr_be64(out, o->freed[i]);
}

pl_err pl_obeyed_load(struct pl_vault *v, struct pl_crypto *c, struct pl_rd *in)
{
    const struct pl_span text = pl_rd_vec(in, PL_LIMIT_HOLD_BYTES);
    struct obeyed *o;
    PL_TRY(load(&o, v, c, text, (int64_t)pl_rd_be64(in)));
    PL_REQUIRE(o && (place(v, o) || pl_subject_is_keys(o->hold->m.subject)), SNAPSHOT_STATE);
    for (size_t i = 0; i < pl_hold_keys(o->hold); i++)
        o->freed[i] = pl_rd_be64(in);
    PL_REQUIRE(pl_rd_end(in) == PL_OK, SNAPSHOT_STATE);
    return PL_OK;
}
