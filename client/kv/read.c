/* Opening the store, and reading one path in either format. */
#include "client/kv/wrapped.h"

#include <stdlib.h>
#include <string.h>

enum { MOUNT_AGE_MS = 5000 };

pl_err pl_kv_open(struct pl_kv **out, struct pl_hsm *hsm, const struct pl_kv_config *given)
{
    struct pl_kv_config config = PL_OR_DEFAULTS(given);
    *out = NULL;
    pl_hsm_enter();
    if (!pl_register_exists(hsm))
        return pl_hsm_explain(PL_FAIL(TEAM_FOLDER),
                              "only a team's vaults keep secrets by path; see `pleiad team init`");
    struct pl_kv *kv = calloc(1, sizeof(*kv));
    PL_REQUIRE(kv, NO_MEMORY);
    kv->hsm = hsm;
    kv->references = 1;
    kv->listing = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
    kv->caches = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
    kv->creating = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
    kv->tidying = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
    for (size_t i = 0; i < PL_KV_LOCKS; i++)
        kv->writing[i] = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
    kv->policy = pl_wr_heap(config.policy.n);
    pl_wr_bytes(&kv->policy, pl_span_of(config.policy));
    const pl_err e = pl_wr_end(&kv->policy);
    pl_kv_policy_read(&kv->own, hsm, pl_wr_span(&kv->policy));
    if (e == PL_OK)
        *out = kv;
    else
        pl_kv_close(kv);
    return e;
}

void pl_kv_close(struct pl_kv *kv)
{
    if (!kv || --kv->references)
        return;
    pl_kv_index_free(kv->index);
    pl_kv_key_forget(kv, NULL);
    pl_kv_mounts_free(kv);
    for (size_t i = 0; i < PL_KV_SEEN; i++)
        free(kv->seen[i]);
    pl_wr_free(&kv->policy);
    pl_kv_policy_free(&kv->own);
    free(kv);
}

pl_err pl_kv_entry_open(struct pl_kv_entry **out, struct pl_kv *kv, const char *path,
                        const char *name)
{
    PL_TRY(pl_kv_entry_new(out, kv->hsm, path, name));
    kv->references++;
    (*out)->kv = kv;
    (*out)->reg.waits_for_restore = true;
    (*out)->close = pl_kv_close;
    return PL_OK;
}

/* ---- Entries --------------------------------------------------------------------------------- */

/* In a new mount, a plain record was either converted just now, or does not count. */
static pl_err check_plain(struct pl_kv_entry *e)
{
    struct pl_kv_mount mount;
    if (!pl_kv_mount_recall(&mount, e->kv, e->path, MOUNT_AGE_MS) || mount.state == PL_KV_NEW)
        PL_TRY(pl_kv_mount_read(&mount, e->kv, e->path));
    if (mount.state != PL_KV_NEW)
        return PL_OK;
    PL_TRY(pl_kv_entry_read(e));
    return *e->policy ? PL_OK : pl_kv_mount_discard_plain(&mount, e);
}

static pl_err read_path(struct pl_kv_entry **out, struct pl_kv *kv, const char *path,
                        const uint32_t *version)
{
    struct pl_kv_entry *e PL_CLEANUP(pl_kv_entry_cleanup) = NULL;
    *out = NULL;
    pl_hsm_enter();
    PL_TRY(pl_kv_entry_open(&e, kv, path, NULL));
    PL_TRY(version ? pl_kv_read_unwrapping(e, *version) : pl_kv_entry_read(e));
    pl_kv_mount_note(kv, e);
    PL_TRY(*e->policy || e->cell.value.removed ? PL_OK : check_plain(e));
    *out = e;
    e = NULL;
    return PL_OK;
}

pl_err pl_kv_read(struct pl_kv_entry **out, struct pl_kv *kv, const char *path)
{
    return read_path(out, kv, path, NULL);
}

pl_err pl_kv_read_for(struct pl_kv_entry **out, struct pl_kv *kv, const char *path,
                      uint32_t version)
{
    return read_path(out, kv, path, &version);
}

/* ---- Values ---------------------------------------------------------------------------------- */

pl_err pl_kv_unless_dropped(pl_err error, const struct pl_kv_entry *entry,
                            const struct pl_sealed *sealed)
{
    if (error == PL_OK)
        return PL_OK;
    struct pl_kv_entry *now PL_CLEANUP(pl_kv_entry_cleanup) = NULL;
    struct pl_hsm_result *failure PL_CLEANUP(pl_result_cleanup) = pl_result_of_failure(error);
    PL_TRY(pl_kv_entry_new(&now, entry->hsm, entry->path, NULL));
    PL_TRY(pl_kv_entry_read(now));
    const struct pl_kv_slot *slot = pl_kv_slots_find(&now->slots, sealed->id);
    PL_REQUIRE(slot && slot->version, NAME_UNKNOWN);
    if (pl_err_code(error) == PL_E_NAME_UNKNOWN)
        return pl_hsm_explain(PL_FAIL(RECORD_FEW), "those that answer lack the value's record");
    return pl_failure_set(error, pl_hsm_result_detail(failure), failure->diagnosis);
}

pl_err pl_kv_value(struct pl_hsm_result **out, const struct pl_kv_entry *entry, uint32_t version)
{
    struct pl_wr value PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_KV_VALUE_MAX);
    const struct pl_kv_slot *slot = pl_kv_slot_of(entry, version);
    *out = NULL;
    pl_hsm_enter();
    PL_REQUIRE(slot, NAME_UNKNOWN);
    const pl_err e = slot->key.n ? pl_kv_unbox(&value, entry, slot, entry->policy)
                                 : pl_unseal(&value, entry->hsm, entry->cell.name, &slot->sealed);
    PL_TRY(pl_kv_unless_dropped(e, entry, &slot->sealed));
    if (slot->key.n && !pl_kv_data_key(entry, slot))
        pl_kv_remember(entry, slot);
    return pl_result_of(out, &value, version);
}
