/* What a change of a secret does in a mount that still has plain records. */
#include "client/earlier/kv.h"
#include "client/kv/wrapped.h"

#include <string.h>

enum { ATTEMPTS = 6 };

pl_err pl_kv_refuse_old_mount(struct pl_kv *kv, const char *path)
{
    struct pl_kv_entry *mount PL_CLEANUP(pl_kv_entry_cleanup) = NULL;
    struct pl_hsm_result *old PL_CLEANUP(pl_result_cleanup) = NULL;
    PL_TRY(pl_kv_mount_entry(&mount, kv, path));
    PL_TRY(pl_kv_index_select(&old, kv, PL_KV_PLAIN_PATHS, mount->path));
    if (!old->items)
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT),
                          "the mount has secrets in the old format, so it is read-only; run "
                          "`pleiad kv migrate %.*s` in an agent's folder",
                          (int)strcspn(path, "/"), path);
}

/* *out_before receives the values that the record had. */
static pl_err edit_once(struct pl_kv_slots *out_before, struct pl_kv_entry *entry, pl_kv_edit *edit,
                        void *arg)
{
    out_before->n = 0;
    PL_TRY(pl_kv_entry_load(entry));
    PL_REQUIRE(!entry->cell.value.removed, RECORD_GUARDED);
    PL_EACH_SLOT(slot, &entry->slots)
        PL_TRY(pl_kv_slots_add(out_before, *slot));
    pl_kv_entry_expire(entry);
    PL_TRY(edit(arg, entry));
    const pl_err e = pl_kv_entry_store(entry);
    /* An edit cannot recognise its own effect, so it must not be repeated once it was offered. */
    PL_REQUIRE(e == PL_OK || !entry->cell.offered, RECORD_OUTCOME);
    return e;
}

pl_err pl_kv_prune(struct pl_warning *out, struct pl_kv_entry *entry, pl_kv_edit *edit, void *arg)
{
    struct pl_kv_slots before PL_CLEANUP(pl_kv_slots_free) = {};
    pl_err e = edit_once(&before, entry, edit, arg);
    for (unsigned i = 1; i < ATTEMPTS && pl_err_code(e) == PL_E_DESCRIPTOR_BUSY; i++) {
        entry->reg.pause(&entry->reg, i);
        e = edit_once(&before, entry, edit, arg);
    }
    PL_TRY(e);
    PL_EACH_SLOT(slot, &before) {
        char name[PL_HSM_NAME_MAX + 1];
        if (pl_kv_slots_find(&entry->slots, slot->sealed.id))
            continue;
        const pl_err remains = pl_sealed_discard(entry->hsm, entry->cell.name, &slot->sealed);
        pl_kv_part_name(name, entry->cell.name, slot->sealed.id, 0);
        if (remains != PL_OK)
            pl_warning_add(out, PL_CAVEAT_NONE,
                           "shares of a dropped value remain until `pleiad key delete --key %s` "
                           "[%s]",
                           name, pl_error_name(remains));
    }
    pl_hsm_enter();
    return PL_OK;
}
