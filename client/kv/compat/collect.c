/* Finding what interrupted writes, and vaults that were down, have left behind. */
#include "client/custody/custody.h"
#include "client/kv/kv.h"

static pl_err expire(struct pl_kv_entry *e, bool dry_run)
{
    PL_TRY(pl_kv_entry_load(e));
    return pl_kv_entry_expire(e) && !dry_run ? pl_kv_entry_store(e) : PL_OK;
}

/* Any administrator can remove a value from its entry, but only its clients can delete a share. */
static pl_err check_deletion(bool *out_begun, struct pl_run *run, const char *name)
{
    struct pl_custody c PL_CLEANUP(pl_custody_close) = {0};
    const pl_err e = pl_custody_open(
        &c, run, &(struct pl_custody_order){.key = name, .mode = PL_CUSTODY_READING});
    *out_begun = pl_err_code(e) == PL_E_NAME_UNKNOWN;
    if (e != PL_OK)
        return *out_begun ? PL_OK : e;
    PL_TRY(pl_custody_survey(&c));
    PL_EACH_COPY(copy, &c.plan)
        *out_begun |= copy->role == PL_ROLE_HOLDER &&
                      (copy->state == PL_COPY_DELETED || copy->state == PL_COPY_ABSENT);
    return PL_OK;
}

/* The part's record exists, so it was announced before the entry is read here. */
pl_err pl_kv_collect_part(enum pl_kv_part *out, struct pl_run *run, const char *name,
                          const struct pl_kv_slots *abandoned, bool dry_run)
{
    struct pl_hsm *hsm = run->hsm;
    struct pl_kv_entry *e PL_CLEANUP(pl_kv_entry_cleanup) = NULL;
    uint8_t id[PL_KV_ID_BYTES];
    *out = PL_KV_IN_USE;
    PL_TRY(pl_kv_part_id(id, name));
    PL_TRY(pl_kv_entry_new(&e, hsm, NULL, name));
    PL_TRY(pl_kv_entry_read(e));
    const struct pl_kv_slot *slot = pl_kv_slots_find(&e->slots, id);
    if (slot && *e->policy) { /* a conversion has replaced it */
        *out = PL_KV_GARBAGE;
        return dry_run ? PL_OK : pl_sealed_discard_part(hsm, name);
    }
    bool garbage = pl_kv_slot_is_abandoned(slot) || pl_kv_slots_find(abandoned, id);
    if (pl_kv_slot_is_abandoned(slot)) {
        PL_TRY(expire(e, dry_run));
        slot = pl_kv_slots_find(&e->slots, id);
    }
    if (slot) {
        *out = slot->version ? PL_KV_IN_USE : PL_KV_BEING_WRITTEN;
        return PL_OK;
    }
    PL_TRY(garbage ? PL_OK : check_deletion(&garbage, run, name));
    *out = garbage ? PL_KV_GARBAGE : PL_KV_UNLISTED;
    if (dry_run || !garbage)
        return PL_OK;
    /* This caller could not confirm the entry itself, and the write may yet be undone. */
    if (!e->cell.committed && *e->cell.value.name)
        return pl_hsm_explain(PL_FAIL(RECORD_FEW), "too few of them have the secret's last change");
    return pl_sealed_discard_part(hsm, name);
}

pl_err pl_kv_collect_entry(struct pl_kv_slots *abandoned, struct pl_hsm *hsm,
                           const struct pl_cell *listed, bool dry_run)
{
    struct pl_kv_entry *e PL_CLEANUP(pl_kv_entry_cleanup) = NULL;
    const size_t before = abandoned->n;
    PL_TRY(pl_kv_entry_new(&e, hsm, NULL, listed->name));
    PL_TRY(pl_kv_entry_parse(e, &listed->value));
    PL_EACH_SLOT(slot, &e->slots)
        if (pl_kv_slot_is_abandoned(slot))
            PL_TRY(pl_kv_slots_add(abandoned, *slot));
    return abandoned->n > before ? expire(e, dry_run) : PL_OK;
}
