#include "client/records/kinds/naming.h"
#include "client/records/kinds/deleted.h"
#include "client/records/kinds/tracked.h"
#include "client/records/kinds/wanted.h"
#include "client/records/sync/internal.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

struct naming {
    struct pl_hsm *hsm;
    const struct pl_claimant *claimant;
    struct pl_descriptor d;
    struct pl_sync *record;
    struct pl_cell cell;
    struct pl_bundle present;
};

static void naming_free(struct naming *n)
{
    pl_bundle_free(&n->present);
    pl_cell_free(&n->cell);
    pl_sync_close(&n->record);
    pl_descriptor_free(&n->d);
}

bool pl_name_is_kept(const struct pl_sync *record, struct pl_span holder)
{
    return holder.n && pl_key_is_gone(record, holder) != PL_TRUE;
}

pl_err pl_name_retire_holder(struct pl_bundle *files, struct pl_crypto *c, struct pl_span holder)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    char suffix[PL_SUFFIX_SIZE];
    PL_TRY(pl_descriptor_read(&d, NULL, holder));
    pl_store_former_suffix(suffix, PL_STORE_RETIRED, d.m.split_id);
    return pl_bundle_put(files, c, suffix, holder);
}

static pl_err read_name(struct naming *n)
{
    char path[PL_HSM_PATH_SIZE];
    PL_TRY(pl_descriptor_read(&n->d, NULL, n->claimant->descriptor));
    PL_REQUIRE(pl_sync_has_cache(n->hsm), TEAM_FOLDER);
    PL_TRY(pl_store_create(n->hsm->folder, false));
    PL_TRY(pl_store_path(path, n->hsm->folder, n->d.m.name, PL_STORE_KEY));
    PL_TRY(pl_sync_open(&n->record, n->hsm, path, n->hsm->deadline_ms));
    PL_REQUIRE(n->record, TEAM_FOLDER);
    n->cell = pl_cell_named(n->d.m.name);
    n->cell.pinning = PL_PIN_AT_HOLDERS;
    PL_TRY(pl_register_read_until(&n->record->reg, &n->cell, 0));
    return pl_bundle_parse(&n->present, n->record->reg.crypto, n->cell.value.payload);
}

/* Folders refuse a lower version than they have seen, and none has counted up to the time. */
static pl_err write_record(struct naming *n, struct pl_bundle *b, const uint8_t *maker,
                           bool vouched)
{
    struct pl_wr payload PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_RECORD_BYTES);
    struct pl_value next = {.vouched = vouched, .hold_s = PL_HOLD_FOREVER};
    const uint64_t now_s = (uint64_t)time(NULL);
    b->version = n->present.version < now_s ? now_s : n->present.version + 1;
    PL_TRY(pl_bundle_write(&payload, b));
    next.payload = pl_wr_span(&payload);
    memcpy(next.maker, maker, sizeof(next.maker));
    PL_TRY(pl_entropy(next.id, sizeof(next.id)));
    return pl_register_swap_until(&n->record->reg, &n->cell, &next, 0);
}

/* The record's other decisions stay. It must name a state, or else a folder that follows a restore
 * would bring its own back. */
static pl_err withdraw_deletion(struct naming *n)
{
    struct pl_bundled_wanted w PL_CLEANUP(pl_bundled_wanted_free) = {0};
    if (!pl_bundle_wanted(&w, &n->present) || !w.m.has_state ||
        (strcmp(w.m.state, "delete") != 0 && strcmp(w.m.state, "destroy") != 0))
        return PL_OK;
    w.m.state = "unfreeze";
    w.m.state_due.n = 0;
    w.m.serial++;
    PL_TRY(pl_bundle_put_wanted(&n->present, n->record->reg.crypto, w.m));
    return write_record(n, &n->present, n->cell.value.maker, n->cell.value.vouched);
}

static bool is_outlasted(const struct naming *n, struct pl_span holder)
{
    return holder.n && n->claimant->outlasts_holder &&
           pl_kinship_of(n->claimant->descriptor, holder) == PL_KIN_LATER;
}

/* Pins without a record are those of a key whose name somebody has tried to free. */
static bool is_taken(const struct naming *n, struct pl_span holder)
{
    if (is_outlasted(n, holder))
        return false;
    if (n->cell.pins.state != PL_PINS_NONE || pl_lease_runs(&n->present.lease, time(NULL)))
        return true;
    return holder.n ? pl_name_is_kept(n->record, holder) : pl_bundle_has_key(&n->present);
}

static pl_err take_name(struct naming *n)
{
    struct pl_bundle next PL_CLEANUP(pl_bundle_free) = {0};
    const struct pl_claimant *c = n->claimant;
    const struct pl_span holder = pl_bundle_contents(&n->present, PL_STORE_KEY);
    if (holder.n && pl_is_same_key(holder, c->descriptor))
        return withdraw_deletion(n);
    PL_REQUIRE(!is_taken(n, holder), NAME_TAKEN);
    const bool is_retired = is_outlasted(n, holder);
    if (is_retired)
        PL_TRY(pl_name_retire_holder(&next, n->record->reg.crypto, holder));
    else if (holder.n)
        PL_TRY(pl_deleted_store(n->hsm, holder, &n->present, n->cell.value.maker));
    PL_TRY(pl_deleted_copy_files(&next, n->record->reg.crypto, c->files));
    PL_TRY(pl_bundle_put(&next, n->record->reg.crypto, pl_store_row(PL_STORE_KEY)->suffix,
                         c->descriptor));
    return write_record(n, &next, c->maker, is_retired);
}

static pl_err explain_taken(pl_err e, const struct pl_descriptor *d)
{
    char label[PL_TRACKED_LABEL_MAX + 1] = "";
    struct pl_wr w = pl_wr_fixed(label, sizeof(label) - 1);
    pl_tracked_deleted_label(&w, PL_KEY_SHOWN(d->m.name), pl_wanted_id(d));
    return pl_hsm_explain(e, "another key is now called %s, so this one stays %s",
                          PL_KEY_SHOWN(d->m.name), label);
}

pl_err pl_name_give(struct pl_hsm *hsm, const struct pl_claimant *claimant)
{
    struct naming n PL_CLEANUP(naming_free) = {.hsm = hsm, .claimant = claimant};
    PL_TRY(read_name(&n));
    const pl_err e = take_name(&n);
    if (pl_err_code(e) == PL_E_NAME_TAKEN) {
        PL_TRY(pl_deleted_track(hsm, claimant->descriptor, true));
        return explain_taken(e, &n.d);
    }
    PL_TRY(e);
    PL_TRY(pl_deleted_track(hsm, claimant->descriptor, false));
    (void)!pl_deleted_forget(hsm, claimant->descriptor); /* the memo is harmless if it stays */
    return PL_OK;
}

pl_err pl_name_give_back(bool *out_named, struct pl_hsm *hsm, struct pl_span descriptor)
{
    struct pl_bundle files PL_CLEANUP(pl_bundle_free) = {0};
    uint8_t maker[PL_RECORD_MAKER];
    *out_named = false;
    PL_TRY(pl_deleted_read(&files, maker, hsm, descriptor));
    if (!files.n)
        return PL_OK;
    PL_TRY(pl_name_give(
        hsm, &(struct pl_claimant){.descriptor = descriptor, .files = &files, .maker = maker}));
    *out_named = true;
    return PL_OK;
}
