/* Work on all guarded records: filling vaults, freeing room, and measuring it. */
#include "client/hsm/round.h"
#include "client/records/guarded/internal.h"
#include "client/records/register/parallel.h"
#include "client/vault_list/team.h"

#include <stdlib.h>
#include <string.h>

enum {
    /* Each kept removal costs a request, so a sweep returns to them only so often, or once the room
     * is so full that the vaults will drop many of them. The status warns at 80%. */
    REVISIT_MS = 7 * 24 * 3600 * 1000,
    REVISIT_PERCENT = PL_ROOM_SHORT_PERCENT + 3,
};

static const char copying[] = "copying secrets";

struct pass {
    struct pl_listing *l;
    const struct pl_writer *writer; /* of a sweep */
    bool drops;
    struct pl_parallel work; /* it counts the copied records */
    atomic_size_t dropped, kept;
    _Atomic uint64_t complete; /* the vaults that have every record */
};

static pl_err run_pass(struct pass *s, const struct pl_register *reg)
{
    s->work.arg = s;
    s->work.steps = s->l->steps;
    s->work.doing = copying;
    const pl_err e = pl_parallel_run(&s->work, reg);
    return pl_hsm_explain(e, "a KV secret: %s", pl_hsm_detail());
}

static bool is_spread(const struct pass *s, const struct pl_listed *listed)
{
    return !listed->joint && !listed->doubted && !(s->l->vaults & ~listed->holders);
}

/* ---- Filling --------------------------------------------------------------------------------- */

static bool needs_copy(void *arg, size_t item)
{
    const struct pass *s = arg;
    return !is_spread(s, s->l->name[item]);
}

static pl_err spread_one(void *arg, struct pl_register *reg, size_t item)
{
    struct pass *s = arg;
    struct pl_listed *listed = s->l->name[item];
    struct pl_cell cell PL_CLEANUP(pl_cell_free) = pl_cell_from_listing(reg, listed);
    PL_TRY(pl_guarded_copy_until(reg, &cell, PL_COPY_EVERYWHERE, listed->descriptor));
    memcpy(listed->policy, cell.value.policy, sizeof(listed->policy));
    if (*cell.value.policy) {
        s->complete &= cell.holders;
        s->work.done++;
    }
    return PL_OK;
}

/* The records of a backup name the vaults that the quorum has declared lost. */
pl_err pl_guarded_spread(struct pl_filled *out, uint64_t *complete, const struct pl_register *reg,
                         struct pl_listing *l)
{
    const struct pl_roster *roster = reg->anchor ? pl_anchor_roster(reg->anchor) : NULL;
    PL_TRY(pl_register_list_kept(reg, l));
    /* A copy gets a new ballot, with which a stale survivor would outrank the backup. */
    if (reg->by.awaiting && !reg->confirms_restore)
        return PL_OK;
    struct pl_register copier = *reg;
    copier.accept_loss |= roster && roster->m.lost.n > 0;
    struct pass s = {.l = l,
                     .work = {.visit = spread_one, .is_due = needs_copy, .items = l->names},
                     .complete = l->vaults};
    out->copied +=
        pl_guarded_copy_batches(&copier, &(struct pl_batched){l, needs_copy, &s, copying});
    const pl_err e = run_pass(&s, &copier);
    pl_wipe(&copier, sizeof(copier));
    *complete &= s.complete;
    out->copied += s.work.done;
    return e;
}

/* ---- Sweeping -------------------------------------------------------------------------------- */

/* Sends each of x->vaults the same request, which needs no address. */
static pl_err ask_each(struct pl_asked *x, const struct pl_register *reg,
                       struct pl_api_record_request *m)
{
    m->has_address = m->has_id = true;
    memcpy(m->address, m->id, sizeof(m->address));
    for (size_t i = 0; i < reg->n; i++)
        PL_TRY(pl_asked_put(x, i, m));
    return reg->exchange(reg, x);
}

static pl_err drop(struct pass *s, const struct pl_register *reg, uint64_t vaults,
                   const uint8_t id[static 32], struct pl_ballot seen)
{
    struct pl_asked x PL_CLEANUP(pl_asked_free) = {.op = PL_REGISTER_DROP, .vaults = vaults};
    struct pl_api_record_request m = {.has_policy = true,
                                      .policy = s->writer->policy,
                                      .has_roster = true,
                                      .has_round = true,
                                      .round = seen.serial == reg->by.serial ? seen.round : 0};
    bool granted = false;
    memcpy(m.id, id, sizeof(m.id));
    memcpy(m.roster, reg->by.roster, sizeof(m.roster));
    PL_TRY(ask_each(&x, reg, &m));
    for (size_t i = 0; i < reg->n; i++) {
        struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
        struct pl_api_record_page page = {0};
        if (x.answer[i] && pl_err_code(x.answer[i]->error) == PL_E_STATE) {
            s->complete = 0; /* the KV key is frozen, so a later sweep lists this record again */
            continue;
        }
        PL_TRY(x.answer[i] ? pl_page_read(&page, &memory, x.answer[i]) : PL_OK);
        granted |= page.granted;
    }
    s->dropped += granted && seen.serial;
    s->kept += !granted && seen.serial;
    return PL_OK;
}

/* The listing may have met a write in progress, or have shown only one vault's part of it. */
static pl_err catch_up(struct pass *s, const struct pl_register *reg, struct pl_listed *listed)
{
    struct pl_cell cell PL_CLEANUP(pl_cell_free) = pl_cell_named(listed->name);
    const struct pl_value *v = &cell.value;
    PL_TRY(pl_proposal_read(&(struct pl_proposal){.reg = reg, .cell = &cell, .thorough = true}));
    if (*v->policy &&
        ((s->l->vaults & ~cell.holders) || cell.altered || !pl_sets_are_current(reg, v->sets))) {
        PL_TRY(pl_guarded_copy(reg, &cell));
        s->work.done++;
    }
    s->complete &= *v->policy ? cell.holders : UINT64_MAX;
    listed->removed = v->removed && strcmp(v->policy, s->writer->name) == 0;
    listed->holders = cell.holders;
    listed->ballot = v->ballot;
    return PL_OK;
}

static pl_err sweep_one(void *arg, struct pl_register *reg, size_t item)
{
    struct pass *s = arg;
    uint8_t id[32];
    if (item >= s->l->names) {
        const struct pl_stray *bare = &s->l->stray[item - s->l->names];
        return bare->altered
                   ? PL_OK
                   : drop(s, reg, UINT64_C(1) << bare->vault, bare->address, (struct pl_ballot){0});
    }
    struct pl_listed *listed = s->l->name[item];
    if (!listed->doubted && strcmp(listed->policy, s->writer->name) != 0)
        return PL_OK;
    PL_TRY(is_spread(s, listed) ? PL_OK : catch_up(s, reg, listed));
    if (!s->drops || !listed->removed || listed->holders != pl_first_vaults(reg->n))
        return PL_OK;
    PL_TRY(pl_guarded_id(id, reg, listed->name));
    return drop(s, reg, listed->holders, id, listed->ballot);
}

static bool writer_needs_copy(void *arg, size_t item)
{
    const struct pass *s = arg;
    return needs_copy(arg, item) && strcmp(s->l->name[item]->policy, s->writer->name) == 0;
}

static bool must_revisit(const struct pl_sweep *sweep, const struct pl_register *reg)
{
    const struct pl_allowance most = {PL_LIMIT_SECRETS, PL_LIMIT_SECRETS_BYTES};
    struct pl_guarded_room left;
    if (!sweep->revisit_ms)
        return false;
    if (pl_clock_mono_ms() >= sweep->revisit_ms)
        return true;
    if (pl_guarded_room(&left, reg) != PL_OK)
        return false;
    const struct pl_allowance used = {most.records - left.records, most.bytes - left.bytes};
    return pl_allowance_reaches(used, most, REVISIT_PERCENT);
}

/* What another writer has dropped needs no work, so that never makes the listing start again. */
pl_err pl_guarded_sweep(struct pl_sweep *sweep, const struct pl_register *reg,
                        const struct pl_writer *writer)
{
    const uint64_t all = pl_first_vaults(reg->n);
    struct pl_listing l PL_CLEANUP(pl_listing_free) = {
        .fenced = true, .guarded = true, .restarted = all};
    if (must_revisit(sweep, reg))
        *sweep = (struct pl_sweep){0};
    if (sweep->serial == reg->by.serial)
        memcpy(l.cursor, sweep->cursor, sizeof(l.cursor));
    sweep->copied = sweep->dropped = 0;
    PL_TRY(pl_register_list(reg, &l));
    struct pass s = {.l = &l,
                     .writer = writer,
                     .drops = l.vaults == all && l.marked == all &&
                              pl_sets_are_current(reg, l.mark.sets),
                     .work = {.visit = sweep_one, .items = l.names + l.strays},
                     .complete = all};
    /* Only a listing from the start shows for certain which records a vault lacks. */
    if (sweep->serial != reg->by.serial)
        sweep->copied =
            pl_guarded_copy_batches(reg, &(struct pl_batched){&l, writer_needs_copy, &s, copying});
    const pl_err e = run_pass(&s, reg);
    sweep->copied += s.work.done;
    sweep->dropped = s.dropped;
    if (s.kept && !sweep->revisit_ms)
        sweep->revisit_ms = pl_clock_mono_ms() + REVISIT_MS;
    if (e == PL_OK && s.drops && s.complete == all) {
        sweep->serial = reg->by.serial;
        memcpy(sweep->cursor, l.cursor, sizeof(l.cursor));
    }
    return e;
}

/* ---- Room ------------------------------------------------------------------------------------ */

pl_err pl_guarded_room(struct pl_guarded_room *out, const struct pl_register *reg)
{
    struct pl_asked x PL_CLEANUP(pl_asked_free) = {.op = PL_REGISTER_READ,
                                                   .vaults = pl_first_vaults(reg->n)};
    *out = (struct pl_guarded_room){.records = PL_LIMIT_SECRETS, .bytes = PL_LIMIT_SECRETS_BYTES};
    PL_TRY(ask_each(&x, reg, &(struct pl_api_record_request){.id = {1}}));
    for (size_t i = 0; i < reg->n; i++) {
        struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
        struct pl_api_record_page m;
        const pl_err e = pl_page_read(&m, &memory, x.answer[i]);
        if (e != PL_OK)
            continue;
        out->answered |= UINT64_C(1) << i;
        out->records = m.room_records < out->records ? m.room_records : out->records;
        out->bytes = m.room_bytes < out->bytes ? m.room_bytes : out->bytes;
    }
    return PL_OK;
}
