/* Tracking a descriptor by hand. records/kinds/tracked.h has the format. */
#include "client/inventory/lost.h"
#include "client/inventory/owners.h"
#include "client/inventory/sources.h"
#include "client/shares/rebuild.h"
#include "client/records/sync/sync.h"
#include "client/store/stored.h"
#include "policy/team/roster.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static bool is_typed(struct pl_span descriptor)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {};
    return pl_descriptor_read(&d, NULL, descriptor) == PL_OK && d.type != PL_KEY_RAW_SHARE;
}

static bool is_followed(const struct pl_tracked *t)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {};
    return pl_descriptor_read(&d, NULL, t->descriptor) == PL_OK && pl_tracked_is_followed(t, &d);
}

/* Whoever tracks a descriptor has it from its user, so an unfinished split or an abandoned new key
 * is in use after all. */
static pl_err store_record(struct pl_hsm *hsm, const char *name, struct pl_tracked *next)
{
    struct pl_register reg PL_CLEANUP(pl_register_close) = {0};
    struct pl_cell cell PL_CLEANUP(pl_cell_free) = pl_cell_named(name);
    struct pl_tracked old;
    PL_TRY(pl_register_open(&reg, hsm, 0));
    if (!reg.by.creator)
        return pl_hsm_explain(PL_FAIL(TEAM_ROLE), "only a creator or an administrator tracks keys");
    PL_TRY(pl_tracked_read(&old, &reg, &cell));
    if (!cell.value.ballot.serial) { /* this is the team's first record */
        PL_TRY(pl_sync_all(hsm, &(struct pl_sync_order){.fills = true}));
        PL_TRY(pl_tracked_read(&old, &reg, &cell));
    }
    if (next && is_followed(&old)) /* the given file may be older than a repair */
        next->descriptor = old.descriptor;
    if (pl_tracked_may_become(&old, PL_SPLIT_IN_USE))
        old.history.stage = PL_SPLIT_IN_USE;
    if (next)
        next->history = old.history;
    if (next && !next->history.recorded_s && is_typed(next->descriptor))
        next->history.recorded_s = pl_app_now().latest_s; /* see pl_tracked_is_followed() */
    return pl_tracked_write(&reg, &cell, next);
}

/* A team that has adopted a sole owner may still have that owner's file. */
pl_err pl_tracked_store(struct pl_hsm *hsm, const char *name, struct pl_tracked *next)
{
    struct pl_wr contents PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    char path[PL_HSM_PATH_SIZE];
    PL_TRY(pl_store_path(path, hsm->folder, name, PL_STORE_TRACKED));
    if (!pl_register_exists(hsm) && next) {
        PL_TRY(pl_tracked_format(&contents, next));
        PL_TRY(pl_store_create(hsm->folder, false));
        return pl_store_write(hsm->folder, name, pl_store_row(PL_STORE_TRACKED)->suffix, NULL,
                              pl_wr_span(&contents));
    }
    PL_TRY(pl_register_exists(hsm) ? store_record(hsm, name, next) : PL_OK);
    return pl_file_there(path) ? pl_hsm_explain(pl_remove_file(path), "%s", path) : PL_OK;
}

pl_err pl_tracked_remove(struct pl_hsm *hsm, const struct pl_health_entry *e)
{
    return pl_tracked_store(hsm, e->source, NULL);
}

pl_err pl_tracked_verify(struct pl_hsm *hsm, struct pl_bytes descriptor)
{
    const struct pl_recover_order order = {
        .descriptor = descriptor.p, .descriptor_bytes = descriptor.n, .anchor = hsm->anchor};
    return pl_hsm_unlock(hsm, pl_descriptor_check(pl_hsm_lock(hsm), &order));
}

/* A label belongs to one key. The custody loop keeps the descriptor of a named key current, and a
 * tracked copy of it would not be. */
static pl_err check_new(struct pl_hsm *hsm, const struct pl_descriptor *d, const char *label)
{
    struct pl_health *h PL_CLEANUP(pl_health_cleanup) = NULL;
    const struct pl_descent lineage = pl_descent_of(d);
    PL_TRY(pl_inventory_take(&h, hsm, NULL));
    for (size_t i = 0; i < h->entries; i++) {
        const struct pl_health_entry *e = h->entry[i];
        const enum pl_kinship kin = pl_kinship(&e->lineage, &lineage);
        const bool same = kin == PL_KIN_SAME, reshared = e->key.outside && pl_kin_is_reshared(kin);
        if (same && !e->key.outside)
            return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT),
                                  "this is the named key %s, which needs no tracking", e->key.name);
        if (!same && !reshared && strcmp(e->key.name, label) == 0)
            return pl_hsm_explain(PL_FAIL(NAME_TAKEN),
                                  "another item is called %s; choose a name with --name", label);
    }
    return PL_OK;
}

pl_err pl_inventory_track(struct pl_hsm *hsm, struct pl_bytes descriptor, const char *label)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    char name[PL_HSM_NAME_MAX + 1];
    pl_hsm_enter();
    PL_REQUIRE(!pl_engine_is_current(hsm->engine), CALL_BLOCKING);
    if (!hsm->folder || !label || !pl_tracked_is_label(pl_span_str(label)))
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT),
                              "tracking needs a folder, and a name of 1 to %d bytes of UTF-8",
                              PL_TRACKED_LABEL_MAX);
    if (hsm->anchor->customer) /* its folder must have only descriptors that the vaults confirm */
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT),
                              "a customer need not track anything; `pleiad status` finds each of "
                              "its secrets in the vaults");
    PL_TRY(pl_tracked_verify(hsm, descriptor));
    PL_TRY(pl_descriptor_read(&d, NULL, pl_span_of(descriptor)));
    PL_TRY(check_new(hsm, &d, label));
    pl_tracked_name(name, &d);
    (void)!pl_shares_exchange_cards(hsm, &d); /* otherwise the status says what is missing */
    pl_hsm_enter();
    return pl_tracked_store(
        hsm, name,
        &(struct pl_tracked){.label = pl_span_str(label), .descriptor = pl_wr_span(&d.copy)});
}

static pl_err remove_if_called(bool *found, struct pl_hsm *hsm, const struct pl_health_entry *e,
                               const char *label)
{
    if (!e->key.outside || strcmp(e->key.name, label) != 0)
        return PL_OK;
    *found = true;
    return pl_tracked_remove(hsm, e);
}

pl_err pl_inventory_untrack(struct pl_hsm *hsm, const char *label)
{
    struct pl_health *h PL_CLEANUP(pl_health_cleanup) = NULL;
    bool found = false;
    PL_REQUIRE(label, CALL_ARGUMENT);
    PL_TRY(pl_inventory_take(&h, hsm, NULL));
    PL_REQUIRE(!h->records.too_few, RECORD_FEW);
    if (strcmp(h->summary.role, PL_ROLE_MAINTAINER) == 0)
        return pl_hsm_explain(PL_FAIL(TEAM_ROLE),
                              "a maintainer does not stop tracking; ask an administrator");
    for (const struct pl_health_entry *e = h->obsolete; e; e = e->next)
        PL_TRY(remove_if_called(&found, hsm, e, label));
    for (size_t i = 0; i < h->entries; i++)
        PL_TRY(remove_if_called(&found, hsm, h->entry[i], label));
    PL_REQUIRE(found, NAME_UNKNOWN);
    return PL_OK;
}

/* Copies that remain would be unaccounted for good, and only the quorum may delete them. */
static pl_err check_gone(const struct pl_hsm *hsm, const struct pl_health_entry *e)
{
    if (!pl_entry_is_proven_lost(hsm, e, false))
        return pl_hsm_explain(PL_FAIL(STATE), "%s is not known to be lost; see `pleiad status`",
                              e->key.name);
    if (pl_tally(e).possible)
        return pl_hsm_explain(
            PL_FAIL(STATE),
            "a vault may still have a copy of %s; start any that does not answer, "
            "and have the quorum delete what is left with `pleiad key delete "
            "--key NAME`",
            e->key.name);
    return PL_OK;
}

/* The record goes on explaining the few shares that survivors have. */
static pl_err abandon(struct pl_hsm *hsm, const struct pl_health_entry *e)
{
    struct pl_register reg PL_CLEANUP(pl_register_close) = {0};
    struct pl_cell cell PL_CLEANUP(pl_cell_free) = pl_cell_named(e->source);
    struct pl_tracked tracked;
    PL_TRY(pl_register_open(&reg, hsm, 0));
    PL_TRY(pl_tracked_read(&tracked, &reg, &cell));
    PL_REQUIRE(tracked.label.n, NAME_UNKNOWN);
    tracked.history.stage = PL_SPLIT_ABANDONED;
    tracked.history.recorded_s = pl_app_now().latest_s;
    return pl_tracked_write(&reg, &cell, &tracked);
}

static const struct pl_health_entry *find_to_give_up(const struct pl_health *h, const char *name)
{
    const struct pl_health_entry *item = NULL;
    for (size_t i = 0; i < h->entries; i++)
        if ((h->entry[i]->key.outside || h->entry[i]->cohort) &&
            strcmp(h->entry[i]->key.name, name) == 0)
            item = h->entry[i];
    return item;
}

pl_err pl_inventory_give_up(struct pl_hsm *hsm, const char *name)
{
    struct pl_health *h PL_CLEANUP(pl_health_cleanup) = NULL;
    PL_REQUIRE(name, CALL_ARGUMENT);
    PL_TRY(pl_inventory_take(&h, hsm, NULL));
    if (strcmp(h->summary.role, pl_api_role_word(PL_API_ROLE_ADMIN)) != 0)
        return pl_hsm_explain(PL_FAIL(TEAM_ROLE), "only an administrator gives up a tracked item");
    PL_REQUIRE(!h->summary.awaiting_restore, RESTORE_AWAITED);
    PL_REQUIRE(!h->records.too_few, RECORD_FEW);
    const struct pl_health_entry *item = find_to_give_up(h, name);
    PL_REQUIRE(item, NAME_UNKNOWN);
    if (item->cohort)
        return pl_owners_give_up(h, hsm, item);
    if (item->earlier && pl_tally(item).possible && pl_entry_is_proven_lost(hsm, item, false))
        return abandon(hsm, item);
    PL_TRY(check_gone(hsm, item));
    for (size_t i = 0; i < h->entries; i++) {
        const struct pl_health_entry *e = h->entry[i];
        if (e != item && e->key.former && pl_entries_share_secret(item, e) &&
            pl_entry_precedes(e, item) && check_gone(hsm, e) == PL_OK)
            PL_TRY(pl_tracked_remove(hsm, e));
    }
    pl_hsm_enter();
    return pl_tracked_remove(hsm, item);
}
