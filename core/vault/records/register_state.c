/* The registers in memory, in the log and in snapshots. A RECORD entry holds u8 the operation and a
 * cell; a snapshot's item holds u64 changed, u64 last and a cell:
 *
 *     32 address, u64 serial and u64 round promised, the same accepted, u64 dropped,
 *     flag {i64 the end of a claim}, u8 kind, 16 maker, vec value
 *
 * The kind is 0 for a plain cell, or 1 if an administrator wrote it. It is 2 for a guarded cell, or
 * 3 if that replaces a plain one; the 32 bytes of its alias then follow the kind.
 *
 * A cell with a pin continues:
 *
 *     16 handle, u64 serial, u64 round, 16 who pinned it, 16 writer, vec lifts,
 *     flag {vec the pinned value, which is otherwise the cell's}
 *
 * An ACCEPT holds the whole cell, as does a DROP that leaves a pin. A snapshot therefore leaves out
 * the cells that change while it is taken, and replay makes them again. */
#include "vault/records/register_state.h"

#include <stdlib.h>
#include <string.h>

static const uint8_t mark_address[32];

static void code_kind(struct coder *k, struct cell *c)
{
    enum { VARIANT = 1, GUARDED = 2 };
    uint8_t kind = (uint8_t)(c->guarded ? GUARDED | c->converts : c->by_admin);
    pl_code_bytes(k, &kind, 1);
    pl_code_need(k, kind <= (GUARDED | VARIANT));
    c->guarded = kind & GUARDED;
    c->by_admin = kind == VARIANT;
    c->converts = kind == (GUARDED | VARIANT);
    if (c->guarded)
        pl_code_bytes(k, c->alias, sizeof(c->alias));
}

void pl_code_cell(struct coder *k, struct cell *c)
{
    pl_code_bytes(k, c->address, sizeof(c->address));
    pl_code_u64(k, &c->promised.serial);
    pl_code_u64(k, &c->promised.round);
    pl_code_u64(k, &c->accepted.serial);
    pl_code_u64(k, &c->accepted.round);
    pl_code_u64(k, &c->dropped);
    if (pl_code_flag(k, &c->claim))
        pl_code_i64(k, &c->open_s);
    code_kind(k, c);
    pl_code_bytes(k, c->maker, sizeof(c->maker));
    pl_code_vec(k, &c->value, PL_LIMIT_RECORD_BYTES);
}

void pl_code_pinned_cell(struct coder *k, struct cell *c)
{
    struct pin *pin = &c->pin;
    pl_code_cell(k, c);
    if (k->w ? !pl_cell_has_pin(c) : pl_rd_left(&k->r) == 0)
        return;
    bool differs = pin->value.p != c->value.p;
    pl_code_bytes(k, pin->handle, sizeof(pin->handle));
    pl_code_u64(k, &pin->ballot.serial);
    pl_code_u64(k, &pin->ballot.round);
    pl_code_bytes(k, pin->by, sizeof(pin->by));
    pl_code_bytes(k, pin->writer, sizeof(pin->writer));
    pl_code_vec(k, &pin->lifted, PL_LIFTS_BYTES);
    if (pl_code_flag(k, &differs))
        pl_code_vec(k, &pin->value, PL_LIMIT_RECORD_BYTES);
    else
        pin->value = c->value;
    pl_code_need(k, pin->lifted.n % PL_LIFT_BYTES == 0 && pl_cell_has_pin(c));
}

pl_err pl_cell_read_entry(enum pl_register_op *out_op, struct cell *out, struct pl_span body)
{
    struct coder k = {.r = pl_rd(body)};
    const uint8_t op = pl_rd_u8(&k.r);
    *out = (struct cell){0};
    pl_code_pinned_cell(&k, out);
    PL_REQUIRE(pl_rd_end(&k.r) == PL_OK && op >= PL_REGISTER_PREPARE && op <= PL_REGISTER_DROP &&
                   (op == PL_REGISTER_ACCEPT) == (out->value.n > 0),
               ENTRY_BODY);
    *out_op = (enum pl_register_op)op;
    return PL_OK;
}

bool pl_cell_is_unlocked(struct pl_record_header *out, const struct cell *c)
{
    struct pl_guarded_value value;
    if (!pl_cell_has_value(c) || !c->guarded || pl_guarded_parse(&value, c->value) != PL_OK)
        return false;
    *out = value.header;
    return !out->removed && out->locks != PL_LOCKS_ALL;
}

/* ---- Finding --------------------------------------------------------------------------------- */

static struct cell *find(const struct pl_map *map, const uint8_t key[static 32])
{
    struct cell **c = (struct cell **)pl_map_get(map, key);
    return c ? *c : NULL;
}

static struct cells *cells_of(struct registers *r, bool guarded)
{
    return guarded ? &r->guarded : &r->plain;
}

struct cell *pl_cell_at(const struct pl_vault *v, const uint8_t address[static 32])
{
    return v->registers ? find(&v->registers->plain.at, address) : NULL;
}

struct cell *pl_guarded_at(const struct pl_vault *v, const uint8_t id[static 32])
{
    return v->registers ? find(&v->registers->guarded.at, id) : NULL;
}

struct cell *pl_guarded_by_alias(const struct pl_vault *v, const uint8_t address[static 32])
{
    return v->registers ? find(&v->registers->aliases, address) : NULL;
}

static struct cell *stored_as(const struct pl_vault *v, const struct cell *c)
{
    return (c->guarded ? pl_guarded_at : pl_cell_at)(v, c->address);
}

struct cell *pl_cell_mark(const struct pl_vault *v) { return pl_cell_at(v, mark_address); }

static size_t position(const struct cells *r, uint64_t changed)
{
    size_t low = 0;
    for (size_t high = r->n; low < high;) {
        const size_t middle = low + (high - low) / 2;
        if (r->order[middle].changed < changed)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static const struct cell *first_between(const struct cells *r, uint64_t from, uint64_t before)
{
    for (size_t i = position(r, from); i < r->n && r->order[i].changed < before; i++)
        if (r->order[i].cell)
            return r->order[i].cell;
    return NULL;
}

const struct cell *pl_cell_listed(const struct pl_vault *v, bool guarded, uint64_t changed)
{
    return v->registers ? first_between(cells_of(v->registers, guarded), changed, UINT64_MAX)
                        : NULL;
}

/* The range doubles, so that a long gap in one list is not crossed for each cell of the other. */
const struct cell *pl_cell_from(const struct pl_vault *v, uint64_t changed)
{
    for (uint64_t range = 16; v->registers && changed < v->applied; range *= 2) {
        const uint64_t end = range && range < v->applied - changed ? changed + range : v->applied;
        const struct cell *plain = first_between(&v->registers->plain, changed, end);
        const struct cell *guarded =
            first_between(&v->registers->guarded, changed, plain ? plain->changed : end);
        if (guarded || plain)
            return guarded ? guarded : plain;
        changed = end;
    }
    return NULL;
}

/* ---- Changing -------------------------------------------------------------------------------- */

static pl_err reserve_order(struct cells *r)
{
    if (r->n < r->capacity)
        return PL_OK;
    size_t kept = 0;
    for (size_t i = 0; i < r->n; i++)
        if (r->order[i].cell)
            r->order[kept++] = r->order[i];
    r->n = kept;
    if (2 * kept < r->capacity)
        return PL_OK;
    const size_t capacity = 2 * kept + 64;
    struct listed *order = realloc(r->order, capacity * sizeof(*order));
    PL_REQUIRE(order, NO_MEMORY);
    r->order = order;
    r->capacity = capacity;
    return PL_OK;
}

static pl_err reserve(struct pl_vault *v, const struct cell *cell)
{
    if (!v->registers) {
        v->registers = calloc(1, sizeof(*v->registers));
        PL_REQUIRE(v->registers, NO_MEMORY);
        pl_map_init(&v->registers->plain.at, sizeof(struct cell *), v->records.seed);
        pl_map_init(&v->registers->guarded.at, sizeof(struct cell *), v->records.seed);
        pl_map_init(&v->registers->aliases, sizeof(struct cell *), v->records.seed);
    }
    struct registers *r = v->registers;
    PL_TRY(pl_map_reserve(&cells_of(r, cell->guarded)->at, cell->address, 0));
    PL_TRY(cell->guarded ? pl_map_reserve(&r->aliases, cell->alias, 0) : PL_OK);
    PL_TRY(reserve_order(cells_of(r, cell->guarded)));
    free(r->next);
    r->next =
        malloc(sizeof(*cell) + cell->value.n + pl_cell_older_value(cell).n + cell->pin.lifted.n);
    PL_REQUIRE(r->next, NO_MEMORY);
    return PL_OK;
}

void pl_cell_put(struct cell *cell)
{
    if (cell && --cell->refs == 0)
        free(cell);
}

static void remove_cell(struct registers *r, struct cell *cell)
{
    if (!cell)
        return;
    struct cells *cells = cells_of(r, cell->guarded);
    cells->order[position(cells, cell->changed)].cell = NULL;
    cells->bytes -= cell->value.n;
    cells->bare -= !cell->value.n;
    cells->unlocked -= pl_cell_is_unlocked(&(struct pl_record_header){}, cell);
    r->pinned_bytes -= cell->pin.value.n;
    pl_map_remove(&cells->at, cell->address);
    if (find(&r->aliases, cell->alias) == cell)
        pl_map_remove(&r->aliases, cell->alias);
    pl_cell_put(cell);
}

static struct pl_span copy_to(uint8_t **at, struct pl_span bytes)
{
    if (!bytes.n)
        return (struct pl_span){0};
    memcpy(*at, bytes.p, bytes.n);
    *at += bytes.n;
    return pl_span(*at - bytes.n, bytes.n);
}

static void put_cell(struct registers *r, const struct cell *from)
{
    struct cell *cell = r->next;
    r->next = NULL;
    *cell = *from;
    cell->refs = 1;
    uint8_t *at = (uint8_t *)(cell + 1);
    cell->value = copy_to(&at, from->value);
    cell->pin.value =
        from->pin.value.p == from->value.p ? cell->value : copy_to(&at, from->pin.value);
    cell->pin.lifted = copy_to(&at, from->pin.lifted);
    struct cells *cells = cells_of(r, cell->guarded);
    *(struct cell **)pl_map_put(&cells->at, cell->address) = cell;
    if (!pl_span_zero(PL_ARR(cell->alias)) && !find(&r->aliases, cell->alias))
        *(struct cell **)pl_map_put(&r->aliases, cell->alias) = cell;
    cells->order[cells->n++] = (struct listed){cell->changed, cell};
    cells->bytes += cell->value.n;
    cells->bare += !cell->value.n;
    cells->unlocked += pl_cell_is_unlocked(&(struct pl_record_header){}, cell);
    r->pinned_bytes += cell->pin.value.n;
}

static void promise(struct cell *cell, struct pl_ballot ballot, uint64_t index)
{
    cell->reserved = false;
    if (pl_ballot_below(cell->promised, ballot))
        cell->promised = ballot;
    if (cell->last < index)
        cell->last = index;
}

pl_err pl_registers_reserve(struct pl_vault *v, const struct change *ch)
{
    enum pl_register_op op;
    struct cell cell;
    if (ch->kind != PL_ENTRY_RECORD)
        return PL_OK;
    PL_TRY(pl_cell_read_entry(&op, &cell, ch->cell));
    return reserve(v, &cell);
}

/* Passes the promise on, and notes which listings have missed something. */
static void note_drop(struct pl_vault *v, const struct cell *drop, uint64_t index)
{
    struct cell *mark = pl_cell_mark(v), *old = stored_as(v, drop);
    struct cell *other =
        drop->guarded ? pl_cell_at(v, drop->alias) : pl_guarded_by_alias(v, drop->address);
    if (other && !(other->guarded && other->value.n))
        promise(other, drop->promised, index);
    if (mark)
        promise(mark, drop->promised, index);
    if (mark && !drop->guarded)
        mark->dropped = index;
    if (drop->guarded && pl_cell_has_value(old) && v->registers->guarded_dropped < old->changed)
        v->registers->guarded_dropped = old->changed;
}

static void remove_converted(struct pl_vault *v, const struct cell *guarded, uint64_t index)
{
    remove_cell(v->registers, pl_cell_at(v, guarded->alias));
    struct cell *mark = pl_cell_mark(v);
    if (mark)
        mark->dropped = index;
}

bool pl_change_is_guarded(const struct change *ch)
{
    enum pl_register_op op;
    struct cell cell;
    return ch->kind == PL_ENTRY_RECORD && pl_cell_read_entry(&op, &cell, ch->cell) == PL_OK &&
           cell.guarded && !cell.converts;
}

/* Whether this write pins the name to a copy to which it was not pinned before. The ballots are
 * compared because a replay lacks `old` if the cell changed while the snapshot was written. */
static bool pins_another_copy(const struct cell *cell, const struct cell *old)
{
    if (!cell->pin.value.n || pl_ballot_below(cell->pin.ballot, cell->accepted))
        return false;
    return !old || !old->pin.value.n ||
           memcmp(old->pin.handle, cell->pin.handle, sizeof(cell->pin.handle)) != 0;
}

/* Notes that entry `index` has pinned a name to this copy. Earlier backups no longer count for the
 * copy: they may lack its complete record, which has a key's versions from HashiCorp Vault. */
static void outdate_backups(struct pl_vault *v, const uint8_t *handle, uint64_t index)
{
    struct record *r = pl_vault_find(v, handle);
    if (!r || r->renewed >= index) /* a snapshot's record may be ahead of the replay */
        return;
    r->renewed = index;
    pl_milestones_note(&v->milestones, r);
}

void pl_registers_apply(struct pl_vault *v, const struct change *ch, uint64_t index)
{
    enum pl_register_op op;
    struct cell cell;
    if (ch->kind != PL_ENTRY_RECORD || index < v->applied ||
        pl_cell_read_entry(&op, &cell, ch->cell) != PL_OK)
        return;
    struct cell *old = stored_as(v, &cell);
    if (op == PL_REGISTER_PREPARE && old) {
        promise(old, cell.promised, index);
        return;
    }
    if (op == PL_REGISTER_DROP)
        note_drop(v, &cell, index);
    if (cell.converts)
        remove_converted(v, &cell, index);
    if (op != PL_REGISTER_DROP && pins_another_copy(&cell, old))
        outdate_backups(v, cell.pin.handle, index);
    remove_cell(v->registers, old);
    cell.changed = cell.last = index;
    if (op != PL_REGISTER_DROP || pl_cell_has_pin(&cell))
        put_cell(v->registers, &cell);
}

pl_err pl_cell_write(struct pl_vault *v, const struct pl_log *log, enum pl_register_op op,
                     struct cell cell, struct pl_interval now)
{
    struct pl_wr body PL_CLEANUP(pl_wr_free) = pl_wr_heap(CELL_BYTES);
    pl_wr_u8(&body, (uint8_t)op);
    pl_code_pinned_cell(&(struct coder){.w = &body}, &cell);
    PL_TRY(pl_wr_end(&body));
    struct change ch = {.kind = PL_ENTRY_RECORD, .now = now, .cell = pl_wr_span(&body)};
    return pl_vault_write(v, log, &ch);
}

static void free_cells(struct cells *r)
{
    for (size_t i = 0; i < r->n; i++)
        pl_cell_put(r->order[i].cell);
    pl_map_free(&r->at);
    free(r->order);
}

void pl_registers_free(struct pl_vault *v)
{
    struct registers *r = v->registers;
    if (!r)
        return;
    free_cells(&r->plain);
    free_cells(&r->guarded);
    pl_map_free(&r->aliases);
    free(r->next);
    free(r);
}

/* ---- Snapshots ------------------------------------------------------------------------------- */

static void code_item(struct coder *k, struct cell *cell)
{
    pl_code_u64(k, &cell->changed);
    pl_code_u64(k, &cell->last);
    pl_code_pinned_cell(k, cell);
}

bool pl_registers_take(struct pl_wr *out, const struct pl_vault *v, uint64_t *cursor,
                       uint64_t applied)
{
    const struct cell *found = pl_cell_from(v, *cursor);
    if (!found || found->changed >= applied)
        return false;
    struct cell cell = *found;
    code_item(&(struct coder){.w = out}, &cell);
    *cursor = cell.changed + 1;
    return true;
}

pl_err pl_registers_load(struct pl_vault *v, struct coder *k)
{
    struct cell cell = {0};
    code_item(k, &cell);
    PL_REQUIRE(!k->r.bad && cell.changed < v->applied && !pl_cell_listed(v, false, cell.changed) &&
                   !pl_cell_listed(v, true, cell.changed) && !stored_as(v, &cell),
               SNAPSHOT_STATE);
    PL_TRY(reserve(v, &cell));
    v->registers->guarded_dropped = v->applied - 1; /* snapshots do not have it */
    put_cell(v->registers, &cell);
    return PL_OK;
}
