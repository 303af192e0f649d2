/* A backup's copy of the guarded records, from which one KV secret can be brought back. Their
 * values stay encrypted, so only the live KV key opens them. The file is sealed like the index, and
 * its body is:
 *
 *     for each record: vec name, vec policy, vec payload */
#include "private/saved_secret.h"
#include "client/backup/backup.h"
#include "client/kv/wrapped.h"

#include <inttypes.h>
#include <string.h>

void pl_secrets_add(struct pl_wr *secrets, const struct pl_value *record)
{
    pl_wr_vec(secrets, pl_span_str(record->name));
    pl_wr_vec(secrets, pl_span_str(record->policy));
    pl_wr_vec(secrets, record->payload);
}

pl_err pl_secrets_find(struct pl_value *out, struct pl_span secrets, const char *name)
{
    *out = (struct pl_value){0};
    for (struct pl_rd r = pl_rd(secrets); pl_rd_left(&r);) {
        const struct pl_span own = pl_rd_vec(&r, sizeof(out->name) - 1);
        const struct pl_span policy = pl_rd_vec(&r, sizeof(out->policy) - 1);
        out->payload = pl_rd_vec(&r, PL_LIMIT_RECORD_BYTES);
        PL_REQUIRE(!r.bad && own.n && policy.n && policy.p[0], BACKUP_DAMAGED);
        if (!pl_span_is(own, name))
            continue;
        memcpy(out->name, own.p, own.n);
        memcpy(out->policy, policy.p, policy.n);
        return PL_OK;
    }
    return PL_FAIL(NAME_UNKNOWN);
}

/* The slot of this version, or with 0 of the highest one. NULL if it has no value. */
static const struct pl_kv_slot *choose_slot(const struct pl_kv_entry *entry, uint32_t version)
{
    uint32_t highest = 0;
    PL_EACH_SLOT(slot, &entry->slots)
        highest = slot->version > highest ? slot->version : highest;
    return pl_kv_slot_of(entry, version ? version : highest);
}

static pl_err decrypt(struct pl_saved_secret *out, struct pl_kv_slot slot, struct pl_span secrets)
{
    struct pl_wr box PL_CLEANUP(pl_wr_free) = pl_wr_heap(secrets.n);
    struct pl_wr value PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_KV_VALUE_MAX);
    const struct pl_kv_entry *entry = out->entry;
    /* Any member can write such a file, but only a policy's writers can wrap a value for it. */
    if (!pl_kv_has_policy(entry->kv, entry->policy))
        return pl_hsm_explain(PL_FAIL(RECORD_WRITER),
                              "%s has this secret under the policy %s; restore it as a writer of "
                              "that policy",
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
    const pl_err e = pl_kv_unbox(&value, entry, &slot, entry->policy);
    if (e != PL_OK)
        return pl_hsm_explain(e, "the saved value needs version %u of the key %.*s%s%s",
                              slot.key_version, (int)slot.key.n, (const char *)slot.key.p,
                              *pl_hsm_detail() ? ": " : "", pl_hsm_detail());
    return pl_result_of(&out->value, &value, slot.version);
}

/* Leaves out->value NULL if the backup lacks the version. */
static pl_err search(struct pl_saved_secret *out, uint32_t version)
{
    struct pl_backup_set set PL_CLEANUP(pl_backup_close) = {0};
    struct pl_wr secrets PL_CLEANUP(pl_wr_free) = {0};
    struct pl_kv_entry *entry = out->entry;
    struct pl_index_head head;
    struct pl_value record;
    PL_TRY(pl_backup_open(&set, out->backup));
    PL_TRY(pl_backup_require_team(&set, entry->hsm));
    pl_err e = pl_sealed_read(&secrets, &head, PL_SEALED_SECRETS, &set, entry->hsm);
    if (e == PL_OK)
        e = pl_secrets_find(&record, pl_wr_span(&secrets), entry->cell.name);
    if (pl_err_code(e) == PL_E_NAME_UNKNOWN)
        return PL_OK;
    if (e == PL_OK)
        e = pl_kv_entry_parse(entry, &record);
    if (e != PL_OK)
        return pl_hsm_explain(e, "%s" PL_SECRETS_FILE, out->backup);
    const struct pl_kv_slot *slot = choose_slot(entry, version);
    e = slot ? decrypt(out, *slot, pl_wr_span(&secrets)) : PL_OK;
    entry->slots.n = 0; /* they borrow from the file */
    return e;
}

pl_err pl_saved_secret_read(struct pl_saved_secret *out, struct pl_kv *kv, const char *folder,
                            const char *path, uint32_t version)
{
    struct pl_backup_list list PL_CLEANUP(pl_backup_list_free) = {0};
    size_t searched = 0;
    pl_hsm_enter();
    PL_TRY(pl_kv_entry_open(&out->entry, kv, path, NULL));
    PL_TRY(pl_backup_list(&list, folder));
    for (size_t i = 0; i < list.n && !out->value; i++) {
        PL_TRY(pl_backup_list_path(out->backup, &list, i));
        if (!pl_hsm_has_file(out->backup, PL_SECRETS_FILE))
            continue;
        searched++;
        PL_TRY(search(out, version));
    }
    if (out->value)
        return PL_OK;
    return pl_hsm_explain(
        PL_FAIL(NAME_UNKNOWN),
        "no backup in %s has this %s; check the path, or give older backups%s", folder,
        version ? "version" : "secret",
        searched < list.n
            ? ". Only a full restore reads old mounts, or backups without the file `secrets`"
            : "");
}

void pl_saved_secret_free(struct pl_saved_secret *s)
{
    pl_hsm_result_free(s->value);
    pl_kv_entry_free(s->entry);
}
