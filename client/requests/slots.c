/* Waiting requests in the team's records; client/records/kinds/request_head.h has their layout.
 *
 * A writer first claims a slot with an incomplete head, so no two write the same parts. A remover
 * first makes the head incomplete again. Whatever an interruption leaves is therefore invisible,
 * and its slot is free after ABANDONED_S. */
#include "client/requests/request.h"
#include "client/records/register/parallel.h"
#include "client/team/team.h"

#include <stdlib.h>
#include <string.h>

enum { ABANDONED_S = 600, SWAPS_MAX = 8 };

struct records {
    struct pl_register reg;
    struct pl_cell cell;
};

static void records_close(struct records *r)
{
    pl_cell_free(&r->cell);
    pl_register_close(&r->reg);
}

/* An older value could show a request that is gone, or hide a part that is there. */
static pl_err read_record(struct pl_register *reg, struct pl_cell *cell, size_t slot, size_t part)
{
    pl_cell_free(cell);
    memset(cell, 0, sizeof(*cell));
    pl_request_record_name(cell->name, slot, part);
    return pl_register_read_newest(reg, cell, "the team's waiting requests");
}

static size_t count_parts(size_t bytes)
{
    return (bytes + PL_REQUEST_PART_BYTES - 1) / PL_REQUEST_PART_BYTES;
}

static struct pl_request_head head_in(const struct pl_cell *cell)
{
    return pl_request_head_parse(pl_request_contents(&cell->value));
}

static bool is_head_of(const struct pl_cell *cell, const struct pl_waiting *w)
{
    return pl_request_contents(&cell->value).n &&
           pl_span_eq(head_in(cell).manifest, pl_wr_span(&w->signed_manifest));
}

/* The bytes of the body in a part; empty if it belongs to another request. */
static struct pl_span part_in(const struct pl_cell *cell, const struct pl_waiting *w)
{
    struct pl_rd r = pl_rd(pl_request_contents(&cell->value));
    const bool is_own = pl_span_eq(pl_rd_bytes(&r, 32), PL_ARR(w->manifest.body_sha256));
    return is_own ? pl_rd_bytes(&r, pl_rd_left(&r)) : (struct pl_span){0};
}

/* ---- Reading --------------------------------------------------------------------------------- */

struct heads {
    struct pl_cell cell[PL_WAITING_SLOTS];
    bool altered[PL_WAITING_SLOTS];
};

static void heads_free(struct heads **all)
{
    for (size_t slot = 0; *all && slot < PL_WAITING_SLOTS; slot++)
        pl_cell_free(&(*all)->cell[slot]);
    free(*all);
}

/* An application can occupy any unused name, with a value that nobody takes. */
static pl_err read_head(void *arg, struct pl_register *reg, size_t slot)
{
    struct heads *all = arg;
    const pl_err e = read_record(reg, &all->cell[slot], slot, 0);
    all->altered[slot] = pl_err_code(e) == PL_E_RECORD_ALTERED;
    return all->altered[slot] ? PL_OK : e;
}

/* One head goes first, so that an outage is waited for only once. */
static pl_err read_heads(struct heads **out, struct pl_register *reg)
{
    *out = calloc(1, sizeof(**out));
    PL_REQUIRE(*out, NO_MEMORY);
    PL_TRY(read_head(*out, reg, PL_WAITING_SLOTS - 1));
    struct pl_parallel work = {.visit = read_head, .arg = *out, .items = PL_WAITING_SLOTS - 1};
    return pl_parallel_run(&work, reg);
}

void pl_waiting_list_free(struct pl_waiting_list *list)
{
    while (list->n)
        pl_waiting_close(list->at[--list->n]);
}

static int by_date(const void *a, const void *b)
{
    const struct pl_waiting *x = *(struct pl_waiting *const *)a;
    const struct pl_waiting *y = *(struct pl_waiting *const *)b;
    if (x->info.parts != y->info.parts)
        return x->info.parts > y->info.parts ? -1 : 1;
    if (x->info.date_s != y->info.date_s)
        return x->info.date_s < y->info.date_s ? -1 : 1;
    return x->slot < y->slot ? -1 : 1;
}

pl_err pl_waiting_list_all(struct pl_waiting_list *out, struct pl_hsm *hsm)
{
    struct records r PL_CLEANUP(records_close) = {0};
    struct heads *all PL_CLEANUP(heads_free) = NULL;
    pl_hsm_enter();
    pl_waiting_list_free(out);
    PL_TRY(pl_register_open(&r.reg, hsm, 0));
    PL_TRY(read_heads(&all, &r.reg));
    for (size_t slot = 0; slot < PL_WAITING_SLOTS; slot++) {
        const struct pl_request_head head = head_in(&all->cell[slot]);
        if (all->altered[slot] || !pl_request_contents(&all->cell[slot].value).n || !head.complete)
            continue;
        PL_TRY(pl_waiting_new(&out->at[out->n++]));
        out->at[out->n - 1]->slot = slot;
        PL_TRY(pl_waiting_take_head(out->at[out->n - 1], pl_anchor_roster(hsm->anchor), &head));
        out->at[out->n - 1]->info.vouched = all->cell[slot].value.vouched;
    }
    qsort((void *)out->at, out->n, sizeof(*out->at), by_date);
    pl_hsm_enter();
    return PL_OK;
}

/* Whether request i is listed, if those before it are. A creator can put back a withdrawn change
 * with its joint request, so only what an administrator has written counts for one. */
static bool is_offered(const struct pl_waiting_list *all, size_t i)
{
    const struct pl_waiting_info *info = &all->at[i]->info;
    size_t waiting = 0;
    if (!info->parts || info->in_force)
        return true;
    for (size_t k = 0; k < all->n; k++) {
        const struct pl_waiting_info *other = &all->at[k]->info;
        if (k < i && strcmp(other->requester, info->requester) == 0)
            return false;
        waiting += other->error == PL_OK && other->vouched && pl_waiting_joins(info, other);
    }
    return info->error == PL_OK && info->vouched && waiting == info->parts;
}

pl_err pl_waiting_list(struct pl_waiting_list *out, struct pl_hsm *hsm)
{
    PL_TRY(pl_waiting_list_all(out, hsm));
    for (size_t i = 0; i < out->n;) {
        if (is_offered(out, i)) {
            i++;
            continue;
        }
        pl_waiting_close(out->at[i]);
        memmove((void *)&out->at[i], (void *)&out->at[i + 1], (--out->n - i) * sizeof(*out->at));
    }
    return PL_OK;
}

/* Leaves the head in r->cell. */
static pl_err find_head(bool *out_gone, struct records *r, const struct pl_waiting *w)
{
    PL_TRY(read_record(&r->reg, &r->cell, w->slot, 0));
    *out_gone = !is_head_of(&r->cell, w) || !head_in(&r->cell).complete;
    return PL_OK;
}

static pl_err load(struct pl_waiting *w, struct pl_hsm *hsm, const struct pl_team *team)
{
    struct records r PL_CLEANUP(records_close) = {0};
    const size_t parts = count_parts(w->manifest.body_bytes);
    bool gone = false;
    PL_TRY(pl_register_open(&r.reg, hsm, 0));
    w->body.n = 0;
    for (size_t part = 1; part <= parts && part <= PL_REQUEST_PARTS; part++) {
        PL_TRY(read_record(&r.reg, &r.cell, w->slot, part));
        pl_wr_bytes(&w->body, part_in(&r.cell, w));
    }
    PL_TRY(pl_wr_end(&w->body));
    PL_TRY(w->body.n == w->manifest.body_bytes ? PL_OK : find_head(&gone, &r, w));
    if (gone)
        return pl_request_refuse(&w->info, PL_FAIL(STATEMENT_SPENT),
                                 "it has just been completed, renewed or withdrawn");
    return pl_waiting_take_body(w, team);
}

pl_err pl_waiting_load(struct pl_waiting *w, struct pl_hsm *hsm, const struct pl_team *team)
{
    pl_hsm_enter();
    if (w->info.error != PL_OK || w->items)
        return pl_hsm_explain(w->info.error, "%s", w->info.cause);
    return load(w, hsm, team);
}

pl_err pl_waiting_load_overtaken(struct pl_waiting *w, struct pl_hsm *hsm,
                                 const struct pl_team *team)
{
    pl_hsm_enter();
    const pl_err e = w->items ? PL_OK : load(w, hsm, team);
    return pl_err_code(e) == PL_E_ROSTER_STALE ? PL_OK : e;
}

pl_err pl_waiting_refresh(bool *out_gone, struct pl_waiting *w, struct pl_hsm *hsm)
{
    struct records r PL_CLEANUP(records_close) = {0};
    pl_hsm_enter();
    PL_TRY(pl_register_open(&r.reg, hsm, 0));
    PL_TRY(find_head(out_gone, &r, w));
    if (!*out_gone)
        pl_waiting_add_proofs(w, head_in(&r.cell).proofs);
    return PL_OK;
}

/* ---- Writing --------------------------------------------------------------------------------- */

static pl_err write_record(struct records *r, const struct pl_waiting *w, struct pl_span contents)
{
    if (w->info.is_use)
        return pl_request_record_share(&r->reg, &r->cell, contents);
    return pl_request_record_write(&r->reg, &r->cell, contents);
}

/* Replaces the head that was read into r->cell. */
static pl_err write_head(struct records *r, const struct pl_waiting *w, bool complete)
{
    struct pl_wr head PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_RECORD_BYTES);
    PL_TRY(pl_waiting_head(&head, w, complete));
    return write_record(r, w, pl_wr_span(&head));
}

static bool is_overtaken(pl_err e) { return pl_err_code(e) == PL_E_DESCRIPTOR_BUSY; }

pl_err pl_waiting_store(bool *out_gone, struct pl_waiting *w, struct pl_hsm *hsm)
{
    struct records r PL_CLEANUP(records_close) = {0};
    pl_err e = PL_FAIL(DESCRIPTOR_BUSY);
    pl_hsm_enter();
    PL_TRY(pl_register_open(&r.reg, hsm, 0));
    for (unsigned swaps = 0; is_overtaken(e) && swaps < SWAPS_MAX; swaps++) {
        PL_TRY(find_head(out_gone, &r, w));
        if (*out_gone)
            return PL_OK;
        pl_waiting_add_proofs(w, head_in(&r.cell).proofs);
        e = write_head(&r, w, true);
    }
    return e;
}

/* Makes the request's head incomplete, or removes it. It leaves that of another request alone. */
static pl_err retract_head(struct records *r, const struct pl_waiting *w, bool removes)
{
    pl_err e = PL_FAIL(DESCRIPTOR_BUSY);
    for (unsigned swaps = 0; is_overtaken(e) && swaps < SWAPS_MAX; swaps++) {
        PL_TRY(read_record(&r->reg, &r->cell, w->slot, 0));
        if (!is_head_of(&r->cell, w))
            return PL_OK;
        e = removes ? pl_request_record_write(&r->reg, &r->cell, (struct pl_span){0})
                    : write_head(r, w, false);
    }
    return e;
}

pl_err pl_waiting_remove_alone(struct pl_waiting *w, struct pl_hsm *hsm)
{
    struct records r PL_CLEANUP(records_close) = {0};
    const size_t parts = count_parts(w->manifest.body_bytes);
    pl_hsm_enter();
    if (w->slot == PL_WAITING_SLOTS)
        return PL_OK;
    PL_TRY(pl_register_open(&r.reg, hsm, 0));
    PL_TRY(parts ? retract_head(&r, w, false) : PL_OK);
    for (size_t part = 1; part <= parts && part <= PL_REQUEST_PARTS; part++) {
        PL_TRY(read_record(&r.reg, &r.cell, w->slot, part));
        const pl_err e = part_in(&r.cell, w).n
                             ? pl_request_record_write(&r.reg, &r.cell, (struct pl_span){0})
                             : PL_OK;
        PL_TRY(is_overtaken(e) ? PL_OK : e);
    }
    PL_TRY(retract_head(&r, w, true));
    w->slot = PL_WAITING_SLOTS;
    return PL_OK;
}

static bool goes_with(const struct pl_waiting_info *other, const struct pl_waiting_info *removed)
{
    if (memcmp(other->id, removed->id, sizeof(other->id)) == 0)
        return false;
    if (removed->parts && other->parts)
        return strcmp(other->requester, removed->requester) == 0;
    return pl_waiting_joins(removed, other) || pl_waiting_joins(other, removed);
}

/* A completed joint request goes last, because only it shows that its parts are in force. */
pl_err pl_waiting_remove(struct pl_waiting *w, struct pl_hsm *hsm)
{
    struct pl_waiting_list all PL_CLEANUP(pl_waiting_list_free) = {0};
    if (w->slot != PL_WAITING_SLOTS && !w->info.keys)
        PL_TRY(pl_waiting_list_all(&all, hsm));
    for (size_t i = 0; i < all.n; i++)
        if (goes_with(&all.at[i]->info, &w->info))
            PL_TRY(pl_waiting_remove_alone(all.at[i], hsm));
    return pl_waiting_remove_alone(w, hsm);
}

/* The lower the rank, the sooner a new request takes the slot. */
enum rank { RANK_FREE, RANK_DEAD, RANK_OVERTAKEN, RANK_JOINT, RANK_CREATORS, RANK_TAKEN };

/* Creators could otherwise keep administrators from asking for anything, also with copies of an
 * administrator's requests. */
static enum rank rank_of(const struct heads *all, size_t slot, const struct pl_register *reg)
{
    const struct pl_cell *cell = &all->cell[slot];
    const struct pl_roster *roster = pl_anchor_roster(reg->anchor);
    const struct pl_request_head head = head_in(cell);
    struct pl_request_manifest m;
    struct pl_waiting_info info;
    int64_t now_s = 0;
    if (all->altered[slot] || pl_clock_wall(&now_s) != PL_OK)
        return RANK_TAKEN;
    if (cell->value.removed || !cell->value.payload.n)
        return RANK_FREE;
    pl_request_manifest_read(&info, &m, reg->crypto, roster, head.manifest);
    const enum pl_code refusal = pl_err_code(info.error);
    const struct pl_roster_member *who = pl_roster_by_key(roster, m.signer);
    if (refusal == PL_E_APPROVAL_FILE || refusal == PL_E_STATEMENT_EXPIRED ||
        (!head.complete && llabs(now_s - head.written_s) > ABANDONED_S))
        return RANK_DEAD;
    if (refusal == PL_E_ROSTER_STALE)
        return info.parts ? RANK_DEAD : RANK_OVERTAKEN;
    if (info.parts)
        return RANK_JOINT;
    const bool is_administrators = who->admin_bit && cell->value.vouched;
    return reg->by.admin && !is_administrators ? RANK_CREATORS : RANK_TAKEN;
}

static pl_err write_parts(struct records *r, const struct pl_waiting *w)
{
    for (size_t at = 0, part = 1; at < w->body.n; at += PL_REQUEST_PART_BYTES, part++) {
        struct pl_wr contents PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_RECORD_BYTES);
        const size_t left = w->body.n - at;
        pl_wr_bytes(&contents, PL_ARR(w->manifest.body_sha256));
        pl_wr_bytes(&contents,
                    pl_span_sub(pl_wr_span(&w->body), at,
                                left < PL_REQUEST_PART_BYTES ? left : PL_REQUEST_PART_BYTES));
        PL_TRY(pl_wr_end(&contents));
        PL_TRY(read_record(&r->reg, &r->cell, w->slot, part));
        PL_TRY(write_record(r, w, pl_wr_span(&contents)));
    }
    return PL_OK;
}

static pl_err fill_slot(struct records *r, const struct pl_waiting *w, struct pl_cell *listed)
{
    pl_cell_free(&r->cell);
    r->cell = *listed;
    memset(listed, 0, sizeof(*listed));
    PL_TRY(write_head(r, w, false));
    PL_TRY(write_parts(r, w));
    PL_TRY(read_record(&r->reg, &r->cell, w->slot, 0));
    PL_REQUIRE(is_head_of(&r->cell, w), DESCRIPTOR_BUSY);
    return write_head(r, w, true);
}

/* Whether somebody else has, or has just taken, one of the slot's records. */
static bool is_occupied(pl_err e)
{
    const enum pl_code code = pl_err_code(e);
    return code == PL_E_DESCRIPTOR_BUSY || code == PL_E_NAME_TAKEN || code == PL_E_RECORD_DENIED ||
           code == PL_E_RECORD_ALTERED;
}

/* Each request begins at another slot, so that simultaneous ones seldom meet. */
pl_err pl_waiting_post(struct pl_waiting *w, struct pl_hsm *hsm)
{
    struct records r PL_CLEANUP(records_close) = {0};
    struct heads *all PL_CLEANUP(heads_free) = NULL;
    enum rank rank[PL_WAITING_SLOTS];
    pl_hsm_enter();
    if (count_parts(w->body.n) > PL_REQUEST_PARTS)
        return pl_hsm_explain(PL_FAIL(RECORD_SIZE), "it is too large for the team's records");
    PL_TRY(pl_register_open(&r.reg, hsm, 0));
    if (!r.reg.by.creator)
        return pl_hsm_explain(PL_FAIL(RECORD_DENIED),
                              "only administrators and creators can write the team's records%s",
                              w->info.is_use
                                  ? ", so ask for that role with `pleiad team add --role "
                                    "creator NAME`"
                                  : "");
    PL_TRY(read_heads(&all, &r.reg));
    for (size_t slot = 0; slot < PL_WAITING_SLOTS; slot++)
        rank[slot] = rank_of(all, slot, &r.reg);
    const size_t ranks = w->info.parts ? RANK_OVERTAKEN : RANK_TAKEN;
    for (size_t i = 0; i < ranks * PL_WAITING_SLOTS; i++) {
        w->slot = (i + w->info.id[0]) % PL_WAITING_SLOTS;
        if (rank[w->slot] != i / PL_WAITING_SLOTS)
            continue;
        const pl_err e = fill_slot(&r, w, &all->cell[w->slot]);
        if (!is_occupied(e))
            return e;
    }
    w->slot = PL_WAITING_SLOTS;
    return pl_hsm_explain(PL_FAIL(RECORDS_FULL),
                          "%d requests wait already; approve or decline some with `pleiad approve`",
                          PL_WAITING_SLOTS);
}

pl_err pl_waiting_find_same(struct pl_waiting **out, const struct pl_waiting *w, struct pl_hsm *hsm,
                            const struct pl_team *team)
{
    struct pl_waiting_list all PL_CLEANUP(pl_waiting_list_free) = {0};
    *out = NULL;
    PL_TRY(pl_waiting_list(&all, hsm));
    for (size_t i = 0; !*out && i < all.n; i++) {
        if (strcmp(all.at[i]->info.requester, w->info.requester) != 0 || all.at[i]->info.parts ||
            pl_waiting_load(all.at[i], hsm, team) != PL_OK || !pl_waiting_is_same(all.at[i], w))
            continue;
        *out = all.at[i];
        all.at[i] = NULL;
    }
    return PL_OK;
}
