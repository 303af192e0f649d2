/* The record of one path. Its payload is
 *
 *     u8 1, vec path, vec metadata, and for each value {u32 version, u8 method, u8 parts, 8 id}
 *
 * An announced value has version 0, and is followed by the i64 time at which it is abandoned.
 *
 * A guarded record has format 2. Between its metadata and its values it has
 *
 *     i64 time of the last value, u8 state of the mount, and unless that is 0 {vec key, vec policy}
 *
 * and each wrapped value with a number is followed by {vec key, u16 key version, vec box}. That key
 * is empty if it is the previous value's.
 *
 * Format 3 adds a vec with the lock to each such value. The record's passes are in the order of the
 * locks, outside the payload. */
#include "client/records/kinds/kv_entry.h"
#include "vault/records/kv_lock.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { FORMAT = 1, FORMAT_GUARDED = 2, FORMAT_LOCKS = 3, ABANDONED_S = 300, REREADS = 3 };

/* ---- Slots ----------------------------------------------------------------------------------- */

pl_err pl_kv_slots_add(struct pl_kv_slots *s, struct pl_kv_slot slot)
{
    struct pl_kv_slot *more = reallocarray(s->at, s->n + 1, sizeof(*more));
    PL_REQUIRE(more, NO_MEMORY);
    s->at = more;
    s->at[s->n++] = slot;
    return PL_OK;
}

struct pl_kv_slot *pl_kv_slots_find(const struct pl_kv_slots *s,
                                    const uint8_t id[static PL_KV_ID_BYTES])
{
    for (size_t i = 0; i < s->n; i++)
        if (memcmp(s->at[i].sealed.id, id, PL_KV_ID_BYTES) == 0)
            return &s->at[i];
    return NULL;
}

void pl_kv_slots_remove(struct pl_kv_slots *s, struct pl_kv_slot *slot)
{
    if (slot)
        *slot = s->at[--s->n];
}

static bool is_abandoned(const struct pl_kv_slot *slot)
{
    return !slot->version && slot->until_s < time(NULL);
}

static bool expire(struct pl_kv_slots *s, bool keeps_split)
{
    const size_t before = s->n;
    for (size_t i = before; i-- > 0;)
        if (is_abandoned(&s->at[i]) && !(keeps_split && s->at[i].sealed.method == PL_KV_SPLIT))
            pl_kv_slots_remove(s, &s->at[i]);
    return s->n < before;
}

bool pl_kv_entry_expire(struct pl_kv_entry *e) { return expire(&e->slots, false); }

bool pl_kv_entry_expire_parts(struct pl_kv_entry *e) { return expire(&e->slots, true); }

pl_err pl_kv_entry_announce(struct pl_kv_entry *e, const struct pl_sealed *s)
{
    return pl_kv_slots_add(&e->slots,
                           (struct pl_kv_slot){.until_s = time(NULL) + ABANDONED_S, .sealed = *s});
}

const struct pl_kv_slot *pl_kv_slot_of(const struct pl_kv_entry *e, uint32_t version)
{
    PL_EACH_SLOT(slot, &e->slots)
        if (version && slot->version == version)
            return slot;
    return NULL;
}

bool pl_kv_entry_has_unlocked(const struct pl_kv_entry *e)
{
    PL_EACH_SLOT(slot, &e->slots)
        if (slot->version && !slot->lock.n)
            return true;
    return false;
}

bool pl_kv_entry_awaits_locks(const struct pl_kv_entry *e)
{
    const bool is_guarded = *e->policy && (e->metadata.n || e->slots.n || e->mount.state);
    return is_guarded && (!e->takes_locks || pl_kv_entry_has_unlocked(e)) &&
           pl_guarded_takes_locks(&e->reg);
}

/* ---- An entry in memory ---------------------------------------------------------------------- */

pl_err pl_kv_entry_new(struct pl_kv_entry **out, struct pl_hsm *hsm, const char *path,
                       const char *name)
{
    *out = NULL;
    PL_REQUIRE(!pl_engine_is_current(hsm->engine), CALL_BLOCKING);
    if (!name && (!path || !*path || strlen(path) > PL_KV_PATH_MAX))
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "a path has 1 to %d bytes", PL_KV_PATH_MAX);
    struct pl_kv_entry *e = *out = calloc(1, sizeof(*e));
    PL_REQUIRE(e, NO_MEMORY);
    e->hsm = hsm;
    PL_TRY(pl_register_open(&e->reg, hsm, 0));
    if (name) {
        snprintf(e->cell.name, sizeof(e->cell.name), "%.*s", PL_KV_ENTRY_NAME, name);
        return PL_OK;
    }
    snprintf(e->path, sizeof(e->path), "%s", path);
    return pl_kv_entry_name(e->cell.name, e->reg.crypto, pl_span_str(path));
}

void pl_kv_entry_free(struct pl_kv_entry *entry)
{
    if (!entry)
        return;
    pl_register_close(&entry->reg);
    pl_cell_free(&entry->cell);
    pl_wr_free(&entry->metadata);
    pl_hsm_result_free(entry->data_key);
    if (entry->close)
        entry->close(entry->kv);
    free(entry->slots.at);
    free(entry);
}

struct pl_bytes pl_kv_metadata(const struct pl_kv_entry *entry)
{
    return (struct pl_bytes){entry->metadata.p, entry->metadata.n};
}

uint64_t pl_kv_created_us(const struct pl_kv_entry *e)
{
    uint64_t created_us;
    const struct pl_span text = pl_json_member(pl_wr_span(&e->metadata), "created");
    return pl_undecimal(&created_us, text) == PL_OK ? created_us : 0;
}

pl_err pl_kv_set_metadata(struct pl_kv_entry *entry, struct pl_bytes metadata)
{
    PL_REQUIRE(metadata.n <= PL_KV_METADATA_MAX, RECORD_SIZE);
    struct pl_wr old = entry->metadata; /* the new bytes may be in it */
    entry->metadata = pl_wr_heap(PL_KV_METADATA_MAX);
    pl_wr_bytes(&entry->metadata, pl_span_of(metadata));
    pl_wr_free(&old);
    return pl_wr_end(&entry->metadata);
}

/* ---- The record ------------------------------------------------------------------------------ */

static pl_err parse_lock(struct pl_kv_slot *slot, struct pl_rd *r, struct pl_rd *passes)
{
    slot->lock = pl_rd_vec(r, PL_KV_LOCK_BYTES);
    if (!slot->lock.n)
        return PL_OK;
    PL_REQUIRE(slot->lock.n == PL_KV_LOCK_BYTES, RECORD_ALTERED);
    if (pl_rd_left(passes) >= PL_KV_PASS_BYTES)
        slot->pass = pl_rd_bytes(passes, PL_KV_PASS_BYTES);
    return PL_OK;
}

static pl_err parse_slots(struct pl_kv_entry *e, struct pl_rd *r, struct pl_rd passes)
{
    struct pl_span key = {0};
    while (pl_rd_left(r)) {
        struct pl_kv_slot slot = {.version = pl_rd_be32(r)};
        slot.sealed.method = pl_rd_u8(r);
        slot.sealed.parts = pl_rd_u8(r);
        pl_rd_copy(r, slot.sealed.id, sizeof(slot.sealed.id));
        slot.until_s = slot.version ? 0 : (int64_t)pl_rd_be64(r);
        if (*e->policy && slot.version) {
            slot.key = pl_rd_vec(r, PL_HSM_NAME_MAX);
            slot.key = key = slot.key.n ? slot.key : key;
            slot.key_version = pl_rd_be16(r);
            slot.box = pl_rd_vec(r, PL_LIMIT_RECORD_BYTES);
            PL_REQUIRE(key.n && slot.sealed.method == PL_KV_WRAPPED, RECORD_ALTERED);
        }
        if (e->takes_locks && slot.version)
            PL_TRY(parse_lock(&slot, r, &passes));
        PL_TRY(pl_kv_slots_add(&e->slots, slot));
    }
    PL_REQUIRE(!r->bad, RECORD_ALTERED);
    return PL_OK;
}

static pl_err parse_guarded(struct pl_kv_entry *e, struct pl_rd *r)
{
    e->added_s = (int64_t)pl_rd_be64(r);
    const uint8_t state = pl_rd_u8(r);
    PL_REQUIRE(state <= PL_KV_NEW, RECORD_ALTERED);
    e->mount.state = (enum pl_kv_state)state;
    if (state) {
        e->mount.key = pl_rd_vec(r, PL_HSM_NAME_MAX);
        e->mount.policy = pl_rd_vec(r, PL_LIMIT_RECORD_BYTES);
    }
    return PL_OK;
}

static uint8_t guarded_format(const struct pl_kv_entry *e)
{
    return e->takes_locks ? FORMAT_LOCKS : FORMAT_GUARDED;
}

pl_err pl_kv_entry_parse(struct pl_kv_entry *e, const struct pl_value *v)
{
    char name[PL_HSM_NAME_MAX + 1];
    struct pl_rd r = pl_rd(v->payload);
    e->metadata.n = e->slots.n = 0;
    e->added_s = 0;
    e->takes_locks = false;
    e->mount = (struct pl_kv_mount_terms){0};
    memcpy(e->policy, v->policy, sizeof(e->policy));
    if (v->removed)
        return PL_OK;
    const uint8_t format = pl_rd_u8(&r);
    const struct pl_span path = pl_rd_vec(&r, PL_KV_PATH_MAX);
    const struct pl_span metadata = pl_rd_vec(&r, PL_KV_METADATA_MAX);
    e->takes_locks = format == FORMAT_LOCKS;
    PL_REQUIRE(format == (*e->policy ? guarded_format(e) : FORMAT), RECORD_ALTERED);
    PL_TRY(*e->policy ? parse_guarded(e, &r) : PL_OK);
    PL_REQUIRE(!r.bad && path.n && !memchr(path.p, 0, path.n), RECORD_ALTERED);
    PL_TRY(pl_kv_entry_name(name, e->reg.crypto, path));
    PL_REQUIRE(strcmp(name, v->name) == 0, RECORD_ALTERED);
    memcpy(e->path, path.p, path.n);
    e->path[path.n] = '\0';
    PL_TRY(pl_kv_set_metadata(e, (struct pl_bytes){metadata.p, metadata.n}));
    return parse_slots(e, &r, pl_rd(v->passes));
}

static pl_err write_payload(struct pl_wr *out, const struct pl_kv_entry *e, uint8_t format)
{
    struct pl_span key = {0};
    pl_wr_u8(out, format);
    pl_wr_vec(out, pl_span_str(e->path));
    pl_wr_vec(out, pl_wr_span(&e->metadata));
    if (format != FORMAT) {
        pl_wr_be64(out, (uint64_t)e->added_s);
        pl_wr_u8(out, (uint8_t)e->mount.state);
    }
    if (e->mount.state) {
        pl_wr_vec(out, e->mount.key);
        pl_wr_vec(out, e->mount.policy);
    }
    PL_EACH_SLOT(slot, &e->slots) {
        pl_wr_be32(out, slot->version);
        pl_wr_u8(out, slot->sealed.method);
        pl_wr_u8(out, slot->sealed.parts);
        pl_wr_bytes(out, PL_ARR(slot->sealed.id));
        if (!slot->version)
            pl_wr_be64(out, (uint64_t)slot->until_s);
        if (!slot->version || format == FORMAT)
            continue;
        PL_REQUIRE(slot->key.n, BUG);
        pl_wr_vec(out, pl_span_eq(slot->key, key) ? PL_LIT("") : slot->key);
        pl_wr_be16(out, slot->key_version);
        pl_wr_vec(out, slot->box);
        if (format == FORMAT_LOCKS)
            pl_wr_vec(out, slot->lock);
        key = slot->key;
    }
    PL_REQUIRE(pl_wr_end(out) == PL_OK, RECORD_SIZE);
    return PL_OK;
}

pl_err pl_kv_entry_write_guarded(struct pl_wr *out, const struct pl_kv_entry *e)
{
    const bool used = e->metadata.n || e->slots.n || e->mount.state;
    return used ? write_payload(out, e, guarded_format(e)) : PL_OK;
}

/* A dishonest writer may have left a pass out. Zeros then keep the others in their places. */
void pl_kv_entry_write_passes(struct pl_wr *out, const struct pl_kv_entry *e)
{
    PL_EACH_SLOT(slot, &e->slots) {
        if (!slot->version || !slot->lock.n)
            continue;
        pl_wr_bytes(out, slot->pass);
        pl_wr_zeros(out, PL_KV_PASS_BYTES - slot->pass.n);
    }
}

pl_err pl_kv_entry_write_as_read(struct pl_wr *out, const struct pl_kv_entry *e)
{
    return write_payload(out, e, *e->policy ? guarded_format(e) : FORMAT);
}

static pl_err read_newest(struct pl_kv_entry *e)
{
    const struct pl_cell *cell = &e->cell;
    PL_TRY(pl_register_read(&e->reg, &e->cell));
    const bool unfounded = !cell->value.ballot.serial;
    if (!cell->newest && !(unfounded && pl_is_majority(cell->holders, e->reg.n)))
        return pl_hsm_explain(PL_FAIL(RECORD_FEW), "%d of %zu answer, and it needs a majority",
                              __builtin_popcountll(cell->holders | cell->lacking), e->reg.n);
    if (unfounded) /* a team that has never had a record has no mark */
        return PL_FAIL(RECORD_UNFILLED);
    return PL_OK;
}

/* A value that only a minority has is written to all before anybody relies on it. Its writer is
 * usually about to finish, so it is first read again. A caller who may not write it takes it as it
 * is. */
static pl_err read_committed(struct pl_kv_entry *e)
{
    const struct pl_value *v = &e->cell.value;
    const struct pl_register_caller *by = &e->reg.by;
    for (unsigned attempt = 1; attempt <= REREADS; attempt++) {
        PL_TRY(read_newest(e));
        if (e->cell.committed || !*v->name)
            return PL_OK;
        e->reg.pause(&e->reg, attempt);
    }
    const bool writable = by->admin || (by->creator && pl_register_is_maker(by, v->maker));
    return writable ? pl_register_swap(&e->reg, &e->cell, NULL) : PL_OK;
}

static pl_err load_plain(struct pl_kv_entry *e)
{
    pl_err error = read_committed(e);
    if (error != PL_OK && pl_register_reopen(&e->reg, &e->cell, error))
        error = read_committed(e);
    PL_TRY(error);
    return pl_kv_entry_parse(e, &e->cell.value);
}

pl_err pl_kv_entry_load(struct pl_kv_entry *e)
{
    const pl_err error = load_plain(e);
    if (error == PL_OK)
        return PL_OK;
    struct pl_hsm_result *failure PL_CLEANUP(pl_result_cleanup) = pl_result_of_failure(error);
    if (pl_guarded_read(&e->reg, &e->cell, NULL) != PL_OK || !*e->cell.value.policy)
        return pl_failure_set(error, pl_hsm_result_detail(failure), failure->diagnosis);
    PL_TRY(pl_kv_entry_parse(e, &e->cell.value));
    return PL_FAIL(RECORD_GUARDED);
}

pl_err pl_kv_entry_read(struct pl_kv_entry *e)
{
    const struct pl_value *v = &e->cell.value;
    PL_TRY(pl_guarded_read(&e->reg, &e->cell, NULL));
    if (v->ballot.serial && (e->cell.committed || !*v->name))
        return pl_kv_entry_parse(e, v);
    const pl_err error = pl_kv_entry_load(e);
    return pl_err_code(error) == PL_E_RECORD_GUARDED && *e->policy ? PL_OK : error;
}

pl_err pl_kv_entry_store(struct pl_kv_entry *e)
{
    struct pl_wr payload PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_RECORD_BYTES);
    const struct pl_value *old = &e->cell.value;
    struct pl_value next = {.removed = !e->metadata.n && !e->slots.n, .vouched = true};
    PL_TRY(next.removed ? PL_OK : write_payload(&payload, e, FORMAT));
    next.payload = pl_wr_span(&payload);
    if (next.removed == old->removed && pl_span_eq(next.payload, old->payload))
        return PL_OK;
    next.hold_s = next.removed ? 0 : PL_HOLD_FOREVER;
    memcpy(next.maker, old->removed ? e->reg.by.maker : old->maker, sizeof(next.maker));
    PL_TRY(pl_entropy(next.id, sizeof(next.id)));
    const pl_err error = pl_register_swap(&e->reg, &e->cell, &next);
    if (error != PL_OK && pl_register_reopen(&e->reg, &e->cell, error))
        return PL_FAIL_FOR_NOW(DESCRIPTOR_BUSY);
    return error;
}
