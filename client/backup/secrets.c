/* A backup's copy of the guarded records, from which one KV secret can be brought back. Their
 * values stay encrypted, so only the live KV key opens them, and they lack their passes
 * (vault/records/kv_lock.h). The file is sealed like the index, and its body is:
 *
 *     for each record: vec name, vec policy, vec payload */
#include "private/saved_secret.h"
#include "client/backup/replaced.h"
#include "client/keys/keys.h"
#include "client/kv/wrapped.h"
#include "platform/name.h"
#include "vault/map.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

void pl_secrets_add(struct pl_wr *secrets, const struct pl_value *record)
{
    pl_wr_vec(secrets, pl_span_str(record->name));
    pl_wr_vec(secrets, pl_span_str(record->policy));
    pl_wr_vec(secrets, record->payload);
}

pl_err pl_secrets_next(struct pl_value *out, struct pl_rd *r)
{
    const struct pl_span name = pl_rd_vec(r, sizeof(out->name) - 1);
    const struct pl_span policy = pl_rd_vec(r, sizeof(out->policy) - 1);
    *out = (struct pl_value){.payload = pl_rd_vec(r, PL_LIMIT_RECORD_BYTES)};
    PL_REQUIRE(!r->bad && name.n && policy.n && policy.p[0], BACKUP_DAMAGED);
    memcpy(out->name, name.p, name.n);
    memcpy(out->policy, policy.p, policy.n);
    return PL_OK;
}

pl_err pl_secrets_find(struct pl_value *out, struct pl_span secrets, const char *name)
{
    for (struct pl_rd r = pl_rd(secrets); pl_rd_left(&r);) {
        PL_TRY(pl_secrets_next(out, &r));
        if (strcmp(out->name, name) == 0)
            return PL_OK;
    }
    return PL_FAIL(NAME_UNKNOWN);
}

pl_err pl_secrets_read(struct pl_wr *out, const char *backup, const struct pl_hsm *hsm)
{
    struct pl_backup_set set PL_CLEANUP(pl_backup_close) = {0};
    struct pl_index_head head;
    PL_TRY(pl_backup_open(&set, backup));
    PL_TRY(pl_backup_require_team(&set, hsm));
    if (!pl_hsm_has_file(backup, PL_SECRETS_FILE))
        return PL_OK;
    return pl_hsm_explain(pl_sealed_read(out, &head, PL_SEALED_SECRETS, &set, hsm),
                          "%s" PL_SECRETS_FILE, backup);
}

/* ---- Searching for a path's values ----------------------------------------------------------- */

struct candidate {
    uint64_t created_us; /* of its secret, which tells the uses of one path apart */
    uint32_t version;
    struct pl_ballot ballot;
    size_t record, slot; /* the offset in the search's `records`, and the index in that entry */
    size_t source;       /* the offset in its `sources` */
    size_t backup;       /* the newest that has the value, counted from 1; 0: none has */
    bool is_foreign;     /* it has another policy than the caller's */
};

struct search {
    const struct pl_saved_query *query;
    struct pl_kv_entry *entry;
    struct pl_wr records; /* the matching entries and all parts, as in the file `secrets` */
    struct pl_wr sources; /* paths, each with a NUL */
    struct pl_map seen;   /* a value's digest -> size_t, the index of its candidate */
    struct candidate *candidate;
    size_t candidates, capacity;
    size_t backup;     /* that is being searched; 0: replaced values are */
    size_t in_backups; /* candidates that are not foreign */
};

static void search_free(struct search **search)
{
    struct search *s = *search;
    if (!s)
        return;
    pl_wr_free(&s->records);
    pl_wr_free(&s->sources);
    pl_map_free(&s->seen);
    free(s->candidate);
    free(s);
}

static pl_err add_candidate(struct search *s, const struct pl_value *record,
                            const struct pl_kv_slot *slot)
{
    if (s->candidates == s->capacity) {
        struct candidate *more = reallocarray(s->candidate, 2 * s->capacity + 8, sizeof(*more));
        PL_REQUIRE(more, NO_MEMORY);
        s->candidate = more;
        s->capacity = 2 * s->capacity + 8;
    }
    s->candidate[s->candidates++] =
        (struct candidate){.created_us = pl_kv_created_us(s->entry),
                           .version = slot->version,
                           .ballot = record->ballot,
                           .record = s->records.n,
                           .slot = (size_t)(slot - s->entry->slots.at),
                           .is_foreign = !pl_kv_has_policy(s->entry->kv, record->policy)};
    return PL_OK;
}

/* Notes one value of an entry, or with a NULL slot one part. Sets *is_needed if it is new. */
static pl_err note_value(bool *is_needed, struct search *s, const char *source,
                         const struct pl_value *record, const struct pl_kv_slot *slot)
{
    uint8_t digest[PL_MAP_KEY_BYTES];
    PL_TRY(pl_replaced_digest(digest, s->entry->reg.crypto, record, slot));
    PL_TRY(pl_map_reserve(&s->seen, digest, 0));
    const bool is_new = !pl_map_get(&s->seen, digest);
    size_t *index = pl_map_put(&s->seen, digest);
    *is_needed |= is_new;
    if (!slot)
        return PL_OK;
    if (is_new) {
        *index = s->candidates;
        PL_TRY(add_candidate(s, record, slot));
    }
    struct candidate *c = &s->candidate[*index];
    if (!is_new && (c->backup || !s->backup))
        return PL_OK;
    c->source = s->sources.n;
    c->backup = s->backup;
    s->in_backups += s->backup > 0 && !c->is_foreign;
    pl_wr_bytes(&s->sources, pl_span(source, strlen(source) + 1));
    return pl_wr_end(&s->sources);
}

static pl_err note_entry(bool *is_needed, struct search *s, const char *source,
                         const struct pl_value *record)
{
    const uint32_t version = s->query->version;
    PL_TRY(pl_kv_entry_parse(s->entry, record));
    PL_EACH_SLOT(slot, &s->entry->slots)
        if (slot->version && (!version || slot->version == version))
            PL_TRY(note_value(is_needed, s, source, record, slot));
    return PL_OK;
}

/* A writer can store a malformed entry, which must not hide the path's earlier values. */
static pl_err note_record(void *arg, const char *source, const struct pl_value *record)
{
    struct search *s = arg;
    bool is_needed = false;
    if (strncmp(record->name, s->entry->cell.name, PL_KV_ENTRY_NAME) != 0)
        return PL_OK;
    const pl_err e = record->name[PL_KV_ENTRY_NAME]
                         ? note_value(&is_needed, s, source, record, NULL)
                         : note_entry(&is_needed, s, source, record);
    s->entry->slots.n = 0; /* they borrow from the record */
    if (e != PL_OK && pl_err_code(e) != PL_E_RECORD_ALTERED)
        return e;
    if (is_needed)
        pl_secrets_add(&s->records, record);
    return pl_wr_end(&s->records);
}

static pl_err search_backup(struct search *s, const char *backup)
{
    struct pl_wr secrets PL_CLEANUP(pl_wr_free) = {0};
    struct pl_value record;
    PL_TRY(pl_secrets_read(&secrets, backup, s->entry->hsm));
    for (struct pl_rd r = pl_rd(pl_wr_span(&secrets)); pl_rd_left(&r);) {
        PL_TRY(pl_hsm_explain(pl_secrets_next(&record, &r), "%s" PL_SECRETS_FILE, backup));
        record.ballot.serial = UINT64_MAX;
        PL_TRY(note_record(s, backup, &record));
    }
    return PL_OK;
}

/* Replaced values go first, from the oldest on. A part is written only once, so the first with its
 * name is then the true one. Sets *out_skipped if a backup has no file `secrets`. */
static pl_err search_folder(bool *out_skipped, struct search *s)
{
    struct pl_backup_list list PL_CLEANUP(pl_backup_list_free) = {0};
    char path[PL_HSM_PATH_SIZE];
    const pl_err e = pl_backup_list(&list, s->query->folder);
    if (e != PL_OK && !pl_hsm_has_file(s->query->folder, PL_REPLACED_FOLDER))
        return e;
    PL_TRY(pl_replaced_each(s->query->folder, &s->entry->reg, note_record, s));
    for (size_t i = list.n; list.entry && i-- > 0;) {
        PL_TRY(pl_backup_list_path(path, &list, i));
        PL_TRY(pl_replaced_each(path, &s->entry->reg, note_record, s));
    }
    for (size_t i = 0; i < list.n && s->in_backups <= s->query->earlier; i++) {
        PL_TRY(pl_backup_list_path(path, &list, i));
        s->backup = i + 1;
        if (pl_hsm_has_file(path, PL_SECRETS_FILE))
            PL_TRY(search_backup(s, path));
        else
            *out_skipped = true;
    }
    return PL_OK;
}

/* The values of other policies go behind all others, so that they hide none that the caller can
 * read. Among values with one number, the ballot puts a write that has failed behind the one that
 * has succeeded. A re-encrypted value comes before its former self, whose key may be retired. */
static int last_first(const void *left, const void *right)
{
    const struct candidate *a = left, *b = right;
    if (a->is_foreign != b->is_foreign)
        return a->is_foreign ? 1 : -1;
    if (a->created_us != b->created_us)
        return a->created_us > b->created_us ? -1 : 1;
    if (a->version != b->version)
        return a->version > b->version ? -1 : 1;
    if (a->backup != b->backup)
        return a->backup && (!b->backup || a->backup < b->backup) ? -1 : 1;
    const int order = pl_ballot_compare(b->ballot, a->ballot);
    return order ? order : (a->record < b->record) - (a->record > b->record);
}

/* ---- Reading one ----------------------------------------------------------------------------- */

/* Gives the entry the slot's data key. */
static pl_err unwrap_with_quorum(struct pl_kv_entry *entry, const struct pl_kv_slot *slot,
                                 const struct pl_saved_query *query)
{
    struct pl_hsm_key *key PL_CLEANUP(pl_hsm_key_cleanup) = NULL;
    struct pl_kv_unwrap use;
    char reason[PL_KV_PATH_MAX + 64];
    struct pl_wr w = pl_wr_fixed(reason, sizeof(reason) - 1);
    pl_wr_str(&w, "bring back version ");
    pl_wr_decimal(&w, slot->version);
    pl_wr_str(&w, " of the KV secret ");
    pl_put_safe_text(&w, entry->path);
    reason[w.n] = '\0';
    PL_TRY(pl_kv_unwrap_of(&use, entry, slot));
    use.options.reason = reason;
    PL_TRY(pl_kv_key_open(&key, entry->kv, slot->key, entry->policy));
    memcpy(entry->data_key_of, slot->sealed.id, PL_KV_ID_BYTES);
    const pl_err e = query->with_quorum(&entry->data_key, key, &use.call);
    if (pl_err_code(e) == PL_E_TEAM_ROLE)
        return pl_hsm_explain(e, "version %" PRIu32 " comes back only with the quorum: %s",
                              slot->version, pl_hsm_detail());
    return e;
}

/* A value that its secret still has needs no approval. */
static pl_err unbox(struct pl_wr *out, struct pl_kv_entry *entry, struct pl_kv_slot slot,
                    const struct pl_saved_query *query)
{
    struct pl_kv_entry *live PL_CLEANUP(pl_kv_entry_cleanup) = NULL;
    PL_TRY(pl_kv_read(&live, entry->kv, query->path));
    const struct pl_kv_slot *same = pl_kv_slots_find(&live->slots, slot.sealed.id);
    if (same && pl_kv_pass_fits(entry->reg.crypto, same->pass, slot.lock))
        slot.pass = same->pass;
    const pl_err e = pl_kv_unbox(out, entry, &slot, entry->policy);
    if (pl_err_code(e) != PL_E_TEAM_ROLE)
        return e;
    PL_TRY(unwrap_with_quorum(entry, &slot, query));
    return pl_kv_unbox(out, entry, &slot, entry->policy);
}

static pl_err decrypt(struct pl_saved_secret *out, struct pl_kv_slot slot, struct pl_span secrets,
                      const struct pl_saved_query *query)
{
    struct pl_wr box PL_CLEANUP(pl_wr_free) = pl_wr_heap(secrets.n);
    struct pl_wr value PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_KV_VALUE_MAX);
    const struct pl_kv_entry *entry = out->entry;
    /* Any member can write such a file, but only a policy's writers can wrap a value for it. */
    if (!pl_kv_has_policy(entry->kv, entry->policy))
        return pl_hsm_explain(
            PL_FAIL(RECORD_WRITER),
            "%s has this secret under the policy %s; restore it as a writer of "
            "that policy, or have a backup taken if your own value is newer than the last one",
            out->backup, entry->policy);
    pl_wr_bytes(&box, slot.box);
    for (unsigned i = 0; i < slot.sealed.parts; i++) {
        char name[PL_HSM_NAME_MAX + 1];
        struct pl_value part;
        pl_kv_part_name(name, entry->cell.name, slot.sealed.id, i);
        if (pl_secrets_find(&part, secrets, name) != PL_OK)
            return pl_hsm_explain(PL_FAIL(BACKUP_PARTIAL), "%s lacks a part of version %" PRIu32,
                                  out->backup, slot.version);
        pl_wr_bytes(&box, part.payload);
    }
    PL_TRY(pl_wr_end(&box));
    slot.box = pl_wr_span(&box);
    slot.sealed.parts = 0;
    const pl_err e = unbox(&value, out->entry, slot, query);
    if (pl_err_code(e) == PL_E_TEAM_ROLE)
        return e;
    if (e != PL_OK)
        return pl_hsm_explain(e, "the saved value needs version %u of the key %.*s%s%s",
                              slot.key_version, (int)slot.key.n, (const char *)slot.key.p,
                              *pl_hsm_detail() ? ": " : "", pl_hsm_detail());
    return pl_result_of(&out->value, &value, slot.version);
}

static pl_err read_candidate(struct pl_saved_secret *out, const struct search *s,
                             const struct candidate *c)
{
    const struct pl_span records = pl_wr_span(&s->records);
    struct pl_rd r = pl_rd(pl_span_sub(records, c->record, records.n - c->record));
    struct pl_value record;
    (void)snprintf(out->backup, sizeof(out->backup), "%s", (const char *)s->sources.p + c->source);
    out->is_in_newest = c->backup == 1;
    PL_TRY(pl_secrets_next(&record, &r));
    PL_TRY(pl_kv_entry_parse(out->entry, &record));
    out->entry->slots.n = 0; /* they borrow from the search */
    return decrypt(out, out->entry->slots.at[c->slot], records, s->query);
}

static pl_err explain_absence(const struct search *s, bool has_skipped)
{
    const struct pl_saved_query *q = s->query;
    struct pl_kv_mount mount;
    if (s->candidates)
        return pl_hsm_explain(PL_FAIL(NAME_UNKNOWN),
                              "%s has only %zu such value%s; give a lower --earlier, or none",
                              q->folder, s->candidates, s->candidates == 1 ? "" : "s");
    if (pl_kv_mount_read(&mount, s->entry->kv, q->path) == PL_OK && mount.state == PL_KV_OLD &&
        pl_err_code(pl_kv_refuse_old_mount(s->entry->kv, q->path)) == PL_E_CALL_ARGUMENT)
        return pl_hsm_explain(
            PL_FAIL(NAME_UNKNOWN),
            "the mount has the old format, whose values only a full restore brings back; run "
            "`pleiad kv migrate %.*s`, so that later ones are kept",
            (int)strcspn(q->path, "/"), q->path);
    pl_hsm_enter();
    return pl_hsm_explain(
        PL_FAIL(NAME_UNKNOWN),
        "no backup in %s has this %s; if it is newer than the last backup, have an administrator "
        "run `pleiad constellation backup %s`, and repeat this command%s",
        q->folder, q->version ? "version" : "secret", q->folder,
        has_skipped ? ". Only a full restore reads backups without the file `secrets`" : "");
}

pl_err pl_saved_secret_read(struct pl_saved_secret *out, struct pl_kv *kv,
                            const struct pl_saved_query *query)
{
    struct search *s PL_CLEANUP(search_free) = calloc(1, sizeof(*s));
    bool has_skipped = false;
    uint64_t seed[2];
    pl_hsm_enter();
    PL_REQUIRE(s, NO_MEMORY);
    PL_TRY(pl_entropy(seed, sizeof(seed)));
    pl_map_init(&s->seen, sizeof(size_t), seed);
    PL_TRY(pl_kv_entry_open(&out->entry, kv, query->path, NULL));
    s->query = query;
    s->entry = out->entry;
    s->records = pl_wr_heap((size_t)3 * PL_REPLACED_BYTES);
    s->sources = pl_wr_heap(PL_REPLACED_BYTES);
    PL_TRY(search_folder(&has_skipped, s));
    if (s->candidates <= query->earlier)
        return explain_absence(s, has_skipped);
    qsort(s->candidate, s->candidates, sizeof(*s->candidate), last_first);
    return read_candidate(out, s, &s->candidate[query->earlier]);
}

void pl_saved_secret_free(struct pl_saved_secret *s)
{
    pl_hsm_result_free(s->value);
    pl_kv_entry_free(s->entry);
}
