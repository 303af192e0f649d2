/* Freeing what removed paths, interrupted writes and conversions leave behind in new mounts, and
 * locking the values from before the team's upgrade. */
#include "client/keys/keys.h"
#include "client/kv/wrapped.h"

#include <string.h>

static pl_err forget(void *destroyed, struct pl_kv_entry *entry)
{
    PL_REQUIRE(*entry->policy, NAME_UNKNOWN);
    PL_EACH_SLOT(slot, (const struct pl_kv_slots *)destroyed)
        pl_kv_slots_remove(&entry->slots, pl_kv_slots_find(&entry->slots, slot->sealed.id));
    pl_kv_entry_expire_parts(entry);
    return PL_OK;
}

pl_err pl_kv_tidy_entry(const struct pl_kv_writer *w, struct pl_kv_entry *entry)
{
    struct pl_kv_slots destroyed PL_CLEANUP(pl_kv_slots_free) = {0};
    PL_EACH_SLOT(slot, &entry->slots)
        if (slot->sealed.method == PL_KV_SPLIT && !slot->version &&
            pl_sealed_discard(entry->hsm, entry->cell.name, &slot->sealed) == PL_OK)
            PL_TRY(pl_kv_slots_add(&destroyed, *slot));
    if (!pl_kv_entry_expire_parts(entry) && !destroyed.n)
        return PL_OK;
    return pl_kv_update(w, entry, (struct pl_kv_update){.step = forget, .arg = &destroyed});
}

/* Any write gives an entry without values the new format. */
static pl_err add_locks(const struct pl_kv_writer *w, struct pl_kv_entry *entry)
{
    struct pl_hsm_key *key PL_CLEANUP(pl_hsm_key_cleanup) = NULL;
    struct pl_kv_mount mount;
    bool changed;
    if (!pl_kv_entry_has_unlocked(entry))
        return pl_kv_update(w, entry,
                            (struct pl_kv_update){.step = forget, .arg = &(struct pl_kv_slots){}});
    PL_TRY(pl_kv_mount_read(&mount, w->kv, entry->path));
    PL_TRY(pl_kv_mount_key(&key, w, &mount));
    return pl_kv_convert(&changed, w, key, entry->path);
}

/* A part was announced before it was listed, unless its path is being converted. */
static pl_err tidy_record(const struct pl_kv_writer *w, const char *name)
{
    struct pl_kv_entry *e PL_CLEANUP(pl_kv_entry_cleanup) = NULL;
    uint8_t id[PL_KV_ID_BYTES];
    PL_TRY(pl_kv_entry_open(&e, w->kv, NULL, name));
    PL_TRY(pl_kv_entry_read(e));
    if (!*e->policy && !e->cell.value.removed)
        return PL_OK;
    if (pl_kv_part_id(id, name) != PL_OK)
        return pl_kv_entry_awaits_locks(e) ? add_locks(w, e) : pl_kv_tidy_entry(w, e);
    return pl_kv_slots_find(&e->slots, id) ? PL_OK : pl_kv_part_write(w, e, name, PL_LIT(""));
}

static pl_err tidy(const struct pl_kv_writer *w)
{
    struct pl_register reg PL_CLEANUP(pl_register_close) = {0};
    struct pl_hsm_result *names PL_CLEANUP(pl_result_cleanup) = NULL;
    pl_err first = PL_OK;
    PL_TRY(pl_kv_index_select(&names, w->kv, PL_KV_LEFTOVERS, w->as.name));
    for (size_t i = 0; i < names->items; i++) {
        const pl_err e = tidy_record(w, (const char *)names->item[i]->bytes);
        if (pl_err_code(e) == PL_E_STATE) /* the rest also waits until the KV key is unfrozen */
            break;
        first = first == PL_OK && pl_err_code(e) != PL_E_NAME_UNKNOWN ? e : first;
    }
    PL_TRY(pl_register_open(&reg, w->kv->hsm, 0));
    PL_TRY(pl_guarded_sweep(&w->kv->sweep, &reg, &w->as));
    return first;
}

static pl_err tidy_as_writer(struct pl_kv *kv)
{
    struct pl_kv_writer w = {0};
    pl_hsm_enter();
    if (pl_kv_writer_open(&w, kv, &kv->own) != PL_OK || pl_kv_writer_check(&w) != PL_OK) {
        pl_hsm_enter();
        return PL_OK;
    }
    pthread_mutex_lock(&kv->tidying);
    const pl_err e = tidy(&w);
    pthread_mutex_unlock(&kv->tidying);
    return e;
}

pl_err pl_kv_tidy(struct pl_kv *kv)
{
    const pl_err e = tidy_as_writer(kv);
    if (pl_err_code(e) != PL_E_RECORD_ROSTER)
        return e;
    pl_hsm_refresh_now(kv->hsm); /* an idle agent has missed a change of the team */
    return tidy_as_writer(kv);
}
