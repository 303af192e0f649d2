/* Finding what interrupted writes, and vaults that were down, have left behind. */
#include "client/kv/kv.h"

#include <time.h>

static pl_err expire(struct pl_kv_entry *e, bool dry_run)
{
    PL_TRY(pl_kv_entry_load(e));
    return pl_kv_entry_expire(e) && !dry_run ? pl_kv_entry_store(e) : PL_OK;
}

/* The part's record exists, so it was announced before the entry is read here. */
pl_err pl_kv_collect_part(enum pl_kv_part *out, struct pl_hsm *hsm, const char *name, bool dry_run)
{
    struct pl_kv_entry *e PL_CLEANUP(pl_kv_entry_cleanup) = NULL;
    uint8_t id[PL_KV_ID_BYTES];
    *out = PL_KV_IN_USE;
    PL_TRY(pl_kv_part_id(id, name));
    PL_TRY(pl_kv_entry_new(&e, hsm, NULL, name));
    PL_TRY(pl_kv_entry_load(e));
    const struct pl_kv_slot *slot = pl_kv_slots_find(&e->slots, id);
    if (slot && !slot->version && slot->until_s < time(NULL)) {
        PL_TRY(expire(e, dry_run));
        slot = pl_kv_slots_find(&e->slots, id);
    }
    if (slot) {
        *out = slot->version ? PL_KV_IN_USE : PL_KV_BEING_WRITTEN;
        return PL_OK;
    }
    *out = PL_KV_GARBAGE;
    if (dry_run)
        return PL_OK;
    /* This caller could not confirm the entry itself, and the write may yet be undone. */
    if (!e->cell.committed && *e->cell.value.name)
        return pl_hsm_explain(PL_FAIL(RECORD_FEW), "too few of them have the secret's last change");
    return pl_sealed_discard_part(hsm, name);
}

pl_err pl_kv_collect_entry(bool *out_found, struct pl_hsm *hsm, const struct pl_cell *listed,
                           bool dry_run)
{
    struct pl_kv_entry *e PL_CLEANUP(pl_kv_entry_cleanup) = NULL;
    *out_found = false;
    PL_TRY(pl_kv_entry_new(&e, hsm, NULL, listed->name));
    PL_TRY(pl_kv_entry_parse(e, &listed->value));
    *out_found = pl_kv_entry_expire(e);
    return *out_found ? expire(e, dry_run) : PL_OK;
}
