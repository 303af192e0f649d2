#include "client/repair/tracked.h"
#include "client/base/workers.h"
#include "client/custody/generations.h"
#include "client/custody/recall.h"
#include "client/inventory/customers.h"
#include "client/inventory/deletions.h"
#include "client/inventory/holds.h"
#include "client/shares/rebuild.h"
#include "private/progress.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

/* The descriptor stays as it is, so its user need not take part. */
static void rebuild_shares(struct repair *r, struct pl_health_entry *e)
{
    struct job j = {.repair = r, .event.key = e->key.name, .item = e};
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    if (pl_descriptor_read(&d, NULL, pl_span_of(e->key.descriptor)) != PL_OK)
        return;
    pl_job_exchange_cards(&j, &d);
    bool lacks_copy = false;
    PL_EACH_HOLDER(c, e) {
        struct pl_copy at = {0};
        lacks_copy |= pl_holder_is_absent(c) && !c->rebuildable;
        if (!c->rebuildable)
            continue;
        memcpy(at.vault_id, c->vault->place.vault_id, PL_ID_BYTES);
        pl_hsm_enter();
        const pl_err result = r->order.dry_run ? PL_OK
                                               : pl_share_rebuild(&j.custody.rebuild_warning,
                                                                  r->run.hsm, &d, c->holder.handle);
        if (result == PL_OK)
            pl_job_on_action(&j, (struct pl_action){PL_DO_REBUILD, .at = &at});
        else if (e->customer && pl_err_code(result) == PL_E_TRANSFER_PROFILE)
            lacks_copy = true; /* the status says what the customer must do */
        else
            pl_job_report_failure(&j, "cannot rebuild a share: ", result);
    }
    e->lacks_copy &= lacks_copy; /* review() reports only what was not tried here */
    pl_job_finish(&j);
}

static void freeze_tracked(struct repair *r, struct pl_health_entry *e)
{
    struct job j = {.repair = r, .event.key = e->key.name, .item = e};
    const pl_err result = r->order.dry_run ? PL_OK : pl_generation_freeze(&r->run, e);
    if (result == PL_OK)
        pl_job_did(&j, "freeze",
                   !e->replaced ? "finish a freeze that has missed a vault"
                                : "freeze the shares from before a reshare; after the next backup, "
                                  "`pleiad key delete --key '*@*'` requests their deletion");
    else
        pl_job_report_failure(&j, "", result);
    e->superseded = true; /* nothing else is repaired or reported */
    pl_job_finish(&j);
}

static void delete_tracked(struct repair *r, struct pl_health_entry *e)
{
    struct job j = {.repair = r, .event.key = e->key.name, .item = e};
    const pl_err result = r->order.dry_run ? PL_OK : pl_generation_delete(&r->run, e);
    if (result == PL_OK)
        pl_job_did(&j, "delete", "delete the shares from before a reshare");
    else
        pl_job_report_failure(&j, "", result);
    pl_job_finish(&j);
}

static pl_err settle_restriction(struct job *j, const struct pl_custody_order *order)
{
    PL_TRY(pl_custody_open(&j->custody, &j->repair->run, order));
    PL_TRY(pl_custody_survey(&j->custody));
    PL_TRY(pl_custody_recall(&j->custody, j->item));
    PL_TRY(pl_custody_settle(&j->custody));
    pl_job_report_left(j, &j->custody);
    return PL_OK;
}

static void finish_restriction(struct repair *r, const struct pl_health_entry *e)
{
    struct job j = {.repair = r, .event.key = e->key.name, .item = e};
    const struct pl_custody_order order = {.text = pl_span_of(e->key.descriptor),
                                           .mode = PL_CUSTODY_READING,
                                           .goals = PL_GOAL_POLICY | PL_GOAL_VERSIONS,
                                           .as = PL_AS_OWNER,
                                           .acted = pl_job_on_action,
                                           .arg = &j,
                                           .dry_run = r->order.dry_run};
    pl_job_report_failure(&j, "", settle_restriction(&j, &order));
    pl_custody_close(&j.custody);
    pl_job_finish(&j);
}

/* ---- Typed keys ------------------------------------------------------------------------------ */

/* The descriptor in a tracked record, as the slot of the custody loop. */
struct recorded {
    struct pl_descriptor_slot slot;
    struct pl_hsm *hsm;
    const char *name; /* of the record */
    struct pl_wr text;
};

static void recorded_free(struct recorded *r) { pl_wr_free(&r->text); }

static pl_err remember(struct recorded *r, struct pl_span descriptor)
{
    r->text.n = 0;
    pl_wr_bytes(&r->text, descriptor);
    r->slot.descriptor = r->text.p;
    r->slot.descriptor_bytes = r->text.n;
    return pl_wr_end(&r->text);
}

static pl_err save_descriptor(void *arg, const void *descriptor, size_t bytes)
{
    struct recorded *r = arg;
    struct pl_register reg PL_CLEANUP(pl_register_close) = {0};
    struct pl_cell cell PL_CLEANUP(pl_cell_free) = pl_cell_named(r->name);
    const struct pl_span next = pl_span(descriptor, bytes);
    struct pl_tracked t;
    PL_TRY(pl_register_open(&reg, r->hsm, 0));
    PL_TRY(pl_tracked_read(&t, &reg, &cell));
    if (!pl_span_eq(t.descriptor, pl_wr_span(&r->text)) && !pl_span_eq(t.descriptor, next))
        return pl_hsm_explain(PL_FAIL(DESCRIPTOR_BUSY), "another repair has changed its record");
    t.descriptor = next;
    PL_TRY(pl_tracked_write(&reg, &cell, &t));
    return remember(r, next);
}

static pl_err remove_notes(const char *path)
{
    return pl_store_has(path, PL_STORE_WANTED) ? pl_store_remove(path, PL_STORE_WANTED) : PL_OK;
}

/* The loop keeps its lock and its notes beside `path`. It finds the copies of an interrupted run
 * without those notes, which another folder's changes would make outdated. */
static pl_err settle_typed(struct job *j, struct recorded *record)
{
    const struct repair *r = j->repair;
    char directory[PL_HSM_PATH_SIZE], path[PL_HSM_PATH_SIZE];
    const struct pl_custody_order order = {.key = path,
                                           .slot = &record->slot,
                                           .mode = r->order.dry_run ? PL_CUSTODY_READING
                                                                    : PL_CUSTODY_PATIENT,
                                           .goals = PL_GOAL_ALL,
                                           .searches = true,
                                           .as = PL_AS_OWNER,
                                           .acted = pl_job_on_action,
                                           .arg = j,
                                           .dry_run = r->order.dry_run};
    PL_TRY(remember(record, pl_span_of(j->item->key.descriptor)));
    PL_TRY(pl_hsm_join(directory, r->run.hsm->folder, "/repairs/"));
    PL_TRY(pl_hsm_join(path, directory, record->name));
    if (!r->order.dry_run) {
        (void)mkdir(directory, 0700);
        PL_TRY(remove_notes(path));
    }
    PL_TRY(pl_job_settle(j, &order));
    pl_job_report_left(j, &j->custody);
    if (r->order.dry_run)
        return PL_OK;
    PL_TRY(pl_custody_remove_files(&j->custody, true));
    return remove_notes(path);
}

static bool is_ours_to_repair(const struct pl_health_entry *e)
{
    return e->key.outside && !pl_entry_is_users(e) && !e->ended &&
           e->key.verdict != PL_VERDICT_LOST && (e->lacks_copy || e->key.repairable);
}

static void repair_typed(struct repair *r, struct pl_health_entry *e)
{
    struct job j = {.repair = r, .event.key = e->key.name, .item = e};
    struct recorded record PL_CLEANUP(recorded_free) = {
        .slot = {.save = save_descriptor, .arg = &record},
        .hsm = r->run.hsm,
        .name = e->source,
        .text = pl_wr_heap(PL_DESCRIPTOR_MAX)};
    pl_job_report_failure(&j, "", settle_typed(&j, &record));
    pl_custody_close(&j.custody);
    pl_run_end(&j.renewed);
    e->lacks_copy = false; /* whatever is left has been reported */
    pl_job_finish(&j);
}

bool pl_repair_track_restored(struct repair *r)
{
    struct job j = {.repair = r, .event.key = "(records)"};
    size_t keys = 0;
    if (!r->maintains)
        return false;
    const pl_err e = pl_deletions_track_restored(&keys, r->run.hsm, r->inventory, r->order.dry_run);
    if (keys)
        pl_job_did(&j, "record", "track the keys that were deleted and then restored");
    if (e != PL_OK) {
        pl_job_report_failure(&j, "cannot track a restored key: ", e);
        r->left++;
    }
    return keys > 0 && !r->order.dry_run;
}

/* ---- All tracked items ----------------------------------------------------------------------- */

/* A maintainer cannot freeze, but finishes a change of policy that a hold asks for. */
static bool may_finish(const struct repair *r, const struct pl_health_entry *e)
{
    return r->is_admin || pl_entry_differs(e, PL_RESPECT_POLICY);
}

static void record_customers_item(struct repair *r, struct pl_health_entry *e)
{
    struct job j = {.repair = r, .event.key = e->key.name, .item = e};
    const pl_err result = r->order.dry_run ? PL_OK : pl_customer_item_record(r->run.hsm, e);
    if (result == PL_OK)
        pl_job_did(&j, "record", "track a customer's secret");
    else
        pl_job_report_failure(&j, "cannot track a customer's secret: ", result);
    pl_job_finish(&j);
}

/* The items whose shares are rebuilt. After a replacement that is every one, so threads share them.
 */
struct rebuilds {
    struct repair *repair;
    struct pl_health_entry **item;
    size_t n;
    atomic_size_t next;
};

static void *rebuild_some(void *arg)
{
    struct rebuilds *all = arg;
    for (size_t i; (i = all->next++) < all->n;) {
        (void)pl_progress_tell("rebuilding shares", i, all->n);
        rebuild_shares(all->repair, all->item[i]);
    }
    return NULL;
}

static void add_rebuild(struct rebuilds *all, struct pl_health_entry *e)
{
    if (all->item)
        all->item[all->n++] = e;
    else /* there was no memory for the list */
        rebuild_shares(all->repair, e);
}

/* The team can only remember such a secret, and have its shares rebuilt. */
static size_t keep_up_customers_item(struct rebuilds *all, struct pl_health_entry *e)
{
    const bool records = pl_entry_awaits_record(e);
    const bool rebuilds = pl_entry_wants_cards(e) || pl_entry_rebuilds_any(e);
    if (records)
        record_customers_item(all->repair, e);
    if (rebuilds)
        add_rebuild(all, e);
    e->superseded |= e->customer->is_unlisted; /* nothing is repaired or reported */
    return records || rebuilds;
}

static bool keep_up_teams_item(struct rebuilds *all, struct pl_health_entry *e)
{
    struct repair *r = all->repair;
    if (r->is_admin && ((e->replaced && pl_tally(e).active) || pl_entry_missed_freeze(e)))
        freeze_tracked(r, e);
    else if (r->maintains && pl_entry_awaits_deletion(e))
        delete_tracked(r, e);
    else if (e->key.outside && pl_entry_is_held(e) && pl_entry_missed_restriction(e) &&
             may_finish(r, e))
        finish_restriction(r, e);
    else if (e->key.outside && (pl_entry_wants_cards(e) || pl_entry_rebuilds_any(e)))
        add_rebuild(all, e);
    else if (is_ours_to_repair(e))
        repair_typed(r, e);
    else
        return false;
    return true;
}

size_t pl_repair_tracked(struct repair *r)
{
    struct rebuilds all = {
        .repair = r,
        .item = (struct pl_health_entry **)calloc(r->inventory->entries + 1, sizeof(void *))};
    size_t n = 0;
    for (size_t i = 0; r->maintains && i < r->inventory->entries; i++) {
        struct pl_health_entry *e = r->inventory->entry[i];
        n += e->customer ? keep_up_customers_item(&all, e) : keep_up_teams_item(&all, e);
    }
    pl_run_workers(r->order.jobs, all.n, rebuild_some, &all);
    (void)pl_progress_tell(NULL, 0, 0);
    free((void *)all.item);
    return n;
}

/* An entry that this caller cannot remove is left for an administrator's repair. One that is
 * outlasted stays, because the earlier shares would get its name without it. */
void pl_repair_untrack_deleted(struct repair *r)
{
    for (const struct pl_health_entry *e = r->inventory->obsolete; e; e = e->next) {
        struct job j = {.repair = r, .event.key = e->key.name};
        if ((e->ended || !pl_tally(e).possible) && !e->is_outlasted &&
            !pl_entry_may_be_prepared(e) &&
            (r->order.dry_run || pl_tracked_remove(r->run.hsm, e) == PL_OK))
            pl_job_did(&j, "record", "stop tracking copies that are deleted");
    }
}
