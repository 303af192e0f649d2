/* Finding the KV values that have vanished since the previous backup. Such a value is in that
 * backup's `secrets` or in the vaults' logs since then, and the new backup lacks it.
 *
 * A backup whose comparison is stored gets the file log-positions. It says where the next one
 * continues to read:
 *
 *     "pleiad-log-positions-2\n", for some vaults {32 the vault's id, u64 an index in its log},
 *     32 the SHA-256 of all that
 *
 * A file that begins with "pleiad-log-positions-1\n" has no digest.
 */
#include "client/backup/replaced.h"
#include "client/hsm/round.h"
#include "client/records/guarded/internal.h"
#include "vault/map.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

#define POSITIONS_MAGIC "pleiad-log-positions-2\n"
#define OLDER_MAGIC "pleiad-log-positions-1\n"
enum {
    POSITIONS_BYTES = 4096,
    POSITION_BYTES = PL_ID_BYTES + sizeof(uint64_t),
    REQUEST_BYTES = 128,
    NAMED_LATER_S = 3600,       /* a file of `replaced` gets a later date if its own is taken */
    READING_MS = 5 * 60 * 1000, /* the rest of a long log is left to the next backup */
};

struct vanished {
    struct vanished *next;
    struct pl_value record; /* it owns its payload, in `plain` */
    uint32_t version;
    bool was_backed_up;
};

struct log_reader {
    bool has_position;
    uint64_t position, end;
    uint8_t request[REQUEST_BYTES];
};

struct collection {
    const struct pl_backup_draft *d;
    struct pl_kv_entry *entry; /* it parses one record at a time */
    /* A value's digest -> struct vanished *, which is NULL if the new backup or a file has it. */
    struct pl_map seen;
    struct vanished *first, **last; /* in the order in which they were found */
    size_t room;
    bool is_full;
    int64_t damaged_s; /* the date of the oldest damaged file in `replaced`; INT64_MAX: none */
    bool has_skipped;  /* a value of the present backup or page, for lack of room */

    struct log_reader log[PL_VAULTS_MAX];
    struct pl_round_request each[PL_VAULTS_MAX];
    int64_t deadline_ms;
    uint64_t done;             /* the vaults that have given all that they ever will */
    struct pl_failure failure; /* of the last vault that is not among them */
};

static void collection_free(struct collection **collection)
{
    struct collection *c = *collection;
    if (!c)
        return;
    for (struct vanished *v = c->first, *next; v; v = next) {
        next = v->next;
        pl_value_free(&v->record);
        free(v);
    }
    pl_map_free(&c->seen);
    pl_kv_entry_free(c->entry);
    free(c);
}

/* ---- Comparing ------------------------------------------------------------------------------- */

enum origin { NEW_BACKUP, STORED, EARLIER_BACKUP, LOG };

/* Makes *v a copy of the part, or of the entry with only this slot, unless that does not fit. */
static pl_err copy_value(struct vanished *v, struct collection *c, const struct pl_value *record,
                         struct pl_kv_slot *slot)
{
    struct pl_wr payload PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_RECORD_BYTES);
    const struct pl_kv_slots all = c->entry->slots;
    const size_t had = v->record.payload.n ? v->record.payload.n + PL_REPLACED_OVERHEAD : 0;
    c->entry->slots = (struct pl_kv_slots){slot, 1};
    if (!slot)
        pl_wr_bytes(&payload, record->payload);
    const pl_err e = slot ? pl_kv_entry_write_guarded(&payload, c->entry) : pl_wr_end(&payload);
    c->entry->slots = all;
    PL_TRY(e);
    c->is_full |= payload.n + PL_REPLACED_OVERHEAD > c->room + had;
    if (c->is_full) {
        c->has_skipped |= !had;
        return PL_OK;
    }
    c->room = c->room + had - payload.n - PL_REPLACED_OVERHEAD;
    pl_value_free(&v->record);
    v->record = (struct pl_value){
        .ballot = record->ballot, .plain = payload, .payload = pl_wr_span(&payload)};
    payload = (struct pl_wr){0};
    memcpy(v->record.name, record->name, sizeof(record->name));
    memcpy(v->record.policy, record->policy, sizeof(record->policy));
    v->version = slot ? slot->version : 0;
    return PL_OK;
}

/* A secret returns with the metadata of its last value, so that value follows later changes of it.
 * A writer who has lost a race stores the same value again under another number. */
static bool is_outdated(const struct vanished *v, const struct collection *c,
                        const struct pl_value *record, const struct pl_kv_slot *slot)
{
    if (!slot || pl_ballot_compare(v->record.ballot, record->ballot) >= 0)
        return false;
    PL_EACH_SLOT(other, &c->entry->slots)
        if (other->version > slot->version)
            return slot->version != v->version;
    return true;
}

static pl_err take_value(struct collection *c, const struct pl_value *record,
                         struct pl_kv_slot *slot, enum origin origin)
{
    uint8_t digest[PL_MAP_KEY_BYTES];
    PL_TRY(pl_replaced_digest(digest, c->d->crypto, record, slot));
    struct vanished **known = (struct vanished **)pl_map_get(&c->seen, digest);
    if (known && *known && is_outdated(*known, c, record, slot))
        return copy_value(*known, c, record, slot);
    if (c->is_full)
        c->has_skipped |= !known || (*known && !(*known)->record.payload.n);
    if (known || c->is_full)
        return PL_OK;
    PL_TRY(pl_map_reserve(&c->seen, digest, 0));
    known = (struct vanished **)pl_map_put(&c->seen, digest);
    if (origin == NEW_BACKUP || origin == STORED)
        return PL_OK;
    struct vanished *v = *known = *c->last = calloc(1, sizeof(*v));
    PL_REQUIRE(v, NO_MEMORY);
    c->last = &v->next;
    v->was_backed_up = origin == EARLIER_BACKUP;
    return copy_value(v, c, record, slot);
}

/* A writer can store a malformed entry, which has no value that anybody could read. */
static pl_err take_record(struct collection *c, const struct pl_value *record, enum origin origin)
{
    const enum pl_kv_name kind = pl_kv_name_kind(pl_span_str(record->name));
    if (record->removed || kind == PL_KV_OTHER)
        return PL_OK;
    if (kind == PL_KV_PART)
        return take_value(c, record, NULL, origin);
    const pl_err e = pl_kv_entry_parse(c->entry, record);
    if (e != PL_OK)
        return pl_err_code(e) == PL_E_RECORD_ALTERED ? PL_OK : e;
    PL_EACH_SLOT(slot, &c->entry->slots)
        if (slot->version)
            PL_TRY(take_value(c, record, slot, origin));
    return PL_OK;
}

static pl_err take_secrets(struct collection *c, struct pl_span secrets, enum origin origin)
{
    struct pl_value record;
    for (struct pl_rd r = pl_rd(secrets); pl_rd_left(&r);) {
        PL_TRY(pl_secrets_next(&record, &r));
        PL_TRY(take_record(c, &record, origin));
    }
    return PL_OK;
}

/* ---- Earlier backups ------------------------------------------------------------------------- */

/* Reads a backup's file, and leaves out its digest. */
static pl_err read_positions_file(struct pl_wr *out, struct pl_crypto *c, const char *backup)
{
    const size_t magic = strlen(POSITIONS_MAGIC);
    char path[PL_HSM_PATH_SIZE];
    *out = pl_wr_heap(POSITIONS_BYTES);
    PL_TRY(pl_hsm_join(path, backup, PL_POSITIONS_FILE));
    PL_TRY(pl_file_read(out, path, POSITIONS_BYTES));
    PL_REQUIRE(out->n >= magic, BACKUP_DAMAGED);
    if (memcmp(out->p, OLDER_MAGIC, magic) != 0) {
        PL_REQUIRE(memcmp(out->p, POSITIONS_MAGIC, magic) == 0, BACKUP_DAMAGED);
        PL_TRY(pl_backup_remove_digest(out, c));
    }
    PL_REQUIRE(out->n >= magic && (out->n - magic) % POSITION_BYTES == 0, BACKUP_DAMAGED);
    return PL_OK;
}

pl_err pl_vanished_check(const struct pl_backup_set *set)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = {};
    if (!pl_hsm_has_file(set->path, PL_POSITIONS_FILE))
        return PL_OK;
    return pl_hsm_explain(read_positions_file(&file, set->crypto, set->path),
                          "%s" PL_POSITIONS_FILE, set->path);
}

static bool read_positions(struct collection *c, const char *backup)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = {};
    const struct pl_roster *roster = c->d->roster;
    if (read_positions_file(&file, c->d->crypto, backup) != PL_OK)
        return false;
    struct pl_rd r = pl_rd(pl_wr_span(&file));
    (void)pl_rd_bytes(&r, strlen(POSITIONS_MAGIC));
    while (pl_rd_left(&r)) {
        const uint8_t *id = pl_rd_bytes(&r, PL_ID_BYTES).p;
        const uint64_t position = pl_rd_be64(&r);
        for (size_t i = 0; i < roster->m.vaults.n && position <= PL_U53_MAX; i++)
            if (memcmp(roster->m.vaults.v[i].vault_id, id, PL_ID_BYTES) == 0)
                c->log[i] = (struct log_reader){.has_position = true, .position = position};
    }
    return true;
}

static pl_err write_positions(const struct collection *c)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = pl_wr_heap(POSITIONS_BYTES);
    char path[PL_HSM_PATH_SIZE];
    pl_wr_str(&file, POSITIONS_MAGIC);
    for (size_t i = 0; i < c->d->roster->m.vaults.n; i++) {
        if (!c->log[i].has_position)
            continue;
        pl_wr_bytes(&file, PL_ARR(c->d->roster->m.vaults.v[i].vault_id));
        pl_wr_be64(&file, c->log[i].position);
    }
    PL_TRY(pl_backup_append_digest(&file, c->d->crypto));
    PL_TRY(pl_hsm_join(path, c->d->path, PL_POSITIONS_FILE));
    return pl_backup_append(path, pl_wr_span(&file), false);
}

static bool precedes_damage(const struct collection *c, const char *backup)
{
    struct tm tm = {};
    return c->damaged_s == INT64_MAX ||
           (strptime(strrchr(backup, '/') + 1, PL_BACKUP_NAME_FORMAT, &tm) &&
            timegm(&tm) < c->damaged_s - NAMED_LATER_S);
}

static pl_err take_stored(void *collection, const char *, const struct pl_value *record)
{
    return take_record(collection, record, STORED);
}

/* The values of a damaged file are searched for again, from a backup before that file or else from
 * the start of each log. Those that the other files have are then found too, and are left out. */
static pl_err prepare_for_damage(struct collection *c, const char *folder)
{
    PL_TRY(pl_replaced_find_damage(&c->damaged_s, folder, &c->entry->reg));
    if (c->damaged_s == INT64_MAX)
        return PL_OK;
    for (size_t i = 0; i < c->d->roster->m.vaults.n; i++)
        c->log[i].has_position = true;
    return pl_replaced_each_intact(folder, &c->entry->reg, take_stored, c);
}

/* Goes back to the newest readable backup that has positions, and precedes any damaged file. The
 * values of all backups before it are in that one, or have been stored. A backup stays if its
 * values find no room. */
static pl_err take_backups(struct collection *c, const char *folder, int64_t date_s)
{
    struct pl_backup_folder f PL_CLEANUP(pl_backup_folder_free) = {0};
    char path[PL_HSM_PATH_SIZE];
    PL_TRY(pl_backup_folder_read(&f, folder));
    for (size_t i = 0; i < f.list.n; i++) {
        struct pl_wr secrets PL_CLEANUP(pl_wr_free) = {0};
        PL_TRY(pl_backup_list_path(path, &f.list, i));
        if (pl_secrets_read(&secrets, path, c->d->hsm) != PL_OK)
            continue;
        c->has_skipped = false;
        PL_TRY(take_secrets(c, pl_wr_span(&secrets), EARLIER_BACKUP));
        if (c->has_skipped)
            PL_TRY(pl_backup_mark_needed(path, date_s));
        if (precedes_damage(c, path) && read_positions(c, path))
            break;
    }
    return PL_OK;
}

/* ---- The vaults' logs ------------------------------------------------------------------------ */

static pl_err set_request(struct collection *c, size_t i)
{
    struct log_reader *log = &c->log[i];
    struct pl_wr body = pl_wr_fixed(log->request, sizeof(log->request));
    const struct pl_api_values_request m = {
        .has_from = log->has_position, .from = log->position, .to = log->end};
    PL_TRY(pl_api_write_values_request(&body, &m));
    c->each[i].body = pl_wr_span(&body);
    return PL_OK;
}

/* A writer can also store a value that does not decrypt. */
static pl_err take_logged(struct collection *c, struct pl_rd *r)
{
    struct pl_value record PL_CLEANUP(pl_value_free) = {0};
    struct pl_api_record_slot slot = {.serial = pl_rd_be64(r)};
    bool authentic;
    slot.round = pl_rd_be64(r);
    slot.value = pl_rd_vec(r, PL_LIMIT_RECORD_BYTES);
    PL_REQUIRE(!r->bad, VAULT_ANSWER);
    const pl_err e = pl_guarded_open_logged(&record, &authentic, &c->entry->reg, &slot);
    if (e != PL_OK)
        return pl_err_code(e) == PL_E_RECORD_ALTERED ? PL_OK : e;
    if (!authentic) /* its ballot may be forged, and so must outrank no other */
        record.ballot = (struct pl_ballot){0};
    return take_record(c, &record, LOG);
}

/* If a value finds no room, the position stays before its page, and a later backup goes on there.
 */
static pl_err take_page(struct collection *c, struct log_reader *log, const struct pl_hsm_result *a)
{
    struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_values_page m;
    if (pl_err_code(a->error) == PL_E_LOG_UNVERIFIED) /* each request verifies more of it */
        return PL_OK;
    PL_TRY(pl_result_check(a));
    PL_REQUIRE(pl_parse(&memory, PL_API_values_page, &m, pl_result_span(a)) == PL_OK &&
                   (m.next > log->position || m.next >= log->end),
               VAULT_ANSWER);
    for (struct pl_rd r = pl_rd(m.values); pl_rd_left(&r);)
        PL_TRY(take_logged(c, &r));
    log->has_position = true;
    if (!c->has_skipped)
        log->position = m.next > log->end ? log->end : m.next;
    return PL_OK;
}

/* Only administrators and maintainers may use the route. */
static bool answered(struct pl_round *r, size_t i)
{
    struct collection *c = r->user;
    struct log_reader *log = &c->log[i];
    const pl_err refusal = r->answer[i]->error;
    pl_hsm_enter();
    c->has_skipped = false;
    pl_err e = take_page(c, log, r->answer[i]);
    if (pl_err_code(refusal) == PL_E_DENIED || c->has_skipped ||
        (e == PL_OK && log->has_position && log->position >= log->end)) {
        c->done |= UINT64_C(1) << i;
        return false;
    }
    if (e == PL_OK && pl_clock_mono_ms() > c->deadline_ms)
        e = PL_FAIL(NET_DEADLINE);
    if (e == PL_OK)
        e = set_request(c, i);
    if (e != PL_OK)
        pl_failure_keep(&c->failure, e);
    return e == PL_OK;
}

/* Reads each log up to where the new backup began. */
static pl_err take_logs(struct collection *c)
{
    const struct pl_backup_draft *d = c->d;
    struct pl_round r PL_CLEANUP(pl_round_free) = {.replica = d->vault,
                                                   .vaults = d->vaults,
                                                   .method = "POST",
                                                   .path = "/v1/backup/values",
                                                   .each = c->each,
                                                   .deadline_ms = PL_BACKUP_REQUEST_MS,
                                                   .as = PL_AS_OWNER,
                                                   .repeatable = true,
                                                   .answered = answered,
                                                   .user = c};
    for (size_t i = 0; i < d->roster->m.vaults.n; i++) {
        struct pl_parts parts PL_CLEANUP(pl_parts_free) = {0};
        if (!(d->vaults >> i & 1))
            continue;
        PL_TRY(pl_parts_load(&parts, d->crypto, pl_wr_span(&d->file[i].parts)));
        c->log[i].end = parts.m.log_size;
        PL_TRY(set_request(c, i));
    }
    c->deadline_ms = pl_clock_mono_ms() + READING_MS;
    return pl_round_run(&r, d->hsm);
}

/* ---- The whole ------------------------------------------------------------------------------- */

static pl_err store(const struct collection *c, const char *folder, int64_t date_s)
{
    struct pl_wr body PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_REPLACED_BYTES);
    for (struct vanished *v = c->first; v; v = v->next) {
        if (v->was_backed_up)
            v->record.ballot.serial = UINT64_MAX;
        if (v->record.payload.n)
            pl_replaced_add(&body, &v->record);
    }
    PL_TRY(pl_wr_end(&body));
    if (body.n)
        PL_TRY(pl_replaced_store(folder, date_s, &c->entry->reg, pl_wr_span(&body)));
    return write_positions(c);
}

/* The folder also counts as full if nothing was skipped, but the next value might not fit. A
 * majority of the vaults has each acknowledged value, so the others' logs are not needed. */
static pl_err explain_gaps(const struct collection *c, const char *folder)
{
    const size_t n = c->d->roster->m.vaults.n;
    if (c->is_full || c->room < PL_LIMIT_RECORD_BYTES + PL_REPLACED_OVERHEAD)
        return pl_hsm_explain(PL_FAIL(DISK_FULL),
                              "%s" PL_REPLACED_FOLDER " has reached its limit of 1 GiB, so further "
                              "overwritten KV values stay only in older backups, or for 37 days in "
                              "the vaults' logs; move its oldest files "
                              "elsewhere, and find the writer with `pleiad audit read --all`",
                              folder);
    if (c->failure.error && pl_is_majority(pl_first_vaults(n) & ~c->done, n))
        return pl_hsm_explain(c->failure.error,
                              "the KV values that were overwritten since the last backup are not "
                              "yet read from the vaults' logs; the next backup continues");
    return PL_OK;
}

/* One clock that is ahead makes nothing expire. */
static int64_t agreed_date(const struct pl_backup_draft *d, int64_t own_s)
{
    int64_t latest_s = 0;
    for (size_t i = 0; i < d->roster->m.vaults.n; i++)
        if (d->vaults >> i & 1 && d->file[i].event.date_s > latest_s)
            latest_s = d->file[i].event.date_s;
    return latest_s < own_s ? latest_s : own_s;
}

pl_err pl_vanished_collect(const struct pl_backup_draft *d, const char *folder, int64_t date_s)
{
    struct collection *c PL_CLEANUP(collection_free) = calloc(1, sizeof(*c));
    uint64_t seed[2];
    PL_REQUIRE(c, NO_MEMORY);
    c->d = d;
    c->last = &c->first;
    PL_TRY(pl_entropy(seed, sizeof(seed)));
    pl_map_init(&c->seen, sizeof(struct vanished *), seed);
    PL_TRY(pl_replaced_expire(&c->room, folder, agreed_date(d, date_s)));
    if (pl_wr_end(&d->index.secrets) != PL_OK)
        return pl_hsm_explain(PL_FAIL(SECRETS_FULL),
                              "the KV secrets exceed 1 GiB, so overwritten values are not kept");
    PL_TRY(pl_kv_entry_new(&c->entry, d->hsm, NULL, ""));
    PL_TRY(take_secrets(c, pl_wr_span(&d->index.secrets), NEW_BACKUP));
    PL_TRY(prepare_for_damage(c, folder));
    PL_TRY(take_backups(c, folder, date_s));
    PL_TRY(take_logs(c));
    PL_TRY(store(c, folder, date_s));
    if (c->damaged_s != INT64_MAX)
        PL_TRY(pl_replaced_set_damaged_aside(folder, &c->entry->reg));
    return explain_gaps(c, folder);
}
