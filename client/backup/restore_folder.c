/* What a folder knows about disks and other tracked items, whose wanted states are in no record. */
#include "client/backup/position.h"
#include "client/custody/custody.h"
#include "client/backup/unrecorded.h"
#include "client/backup/restore_report.h"
#include "client/inventory/health.h"
#include "client/shares/tracking.h"
#include "private/aftermath.h"

#include <dirent.h>
#include <errno.h>
#include <string.h>

pl_err pl_review_track(struct pl_hsm *hsm, struct pl_span descriptor, const char *label)
{
    struct pl_tracking tracking = {.hsm = hsm};
    (void)snprintf(tracking.label, sizeof(tracking.label), "%s", label);
    PL_TRY(pl_tracked_verify(hsm, (struct pl_bytes){descriptor.p, descriptor.n}));
    return pl_tracking_record(&tracking, descriptor, PL_SPLIT_IN_USE);
}

/* Why a restored copy stays frozen, or NULL. */
static const char *judge(const struct pl_api_wanted *m, enum pl_hsm_change state,
                         const struct pl_copy *copy)
{
    if (pl_is_removal(state))
        return "stays frozen, because your folder says that it was deleted; delete it again";
    if (pl_copy_has_other_policy(copy, m->policy))
        return "stays frozen, because your folder has another policy; repeat that change";
    if (copy->min_version && m->min_version > copy->min_version)
        return "stays frozen, because your folder retires versions that it allows";
    return state && state != PL_HSM_UNFREEZE ? "stays frozen, as your folder says" : NULL;
}

static pl_err keep_frozen(struct pl_hsm *hsm, const struct pl_replica *at,
                          const struct pl_api_wanted *m, const struct pl_copy *copy)
{
    struct pl_api_operation freeze = {
        .has_missed_policy = pl_copy_has_other_policy(copy, m->policy),
        .has_missed_min_version = copy->min_version && m->min_version > copy->min_version,
        .missed_min_version = m->min_version};
    memcpy(freeze.missed_policy, m->policy, sizeof(freeze.missed_policy));
    return pl_review_freeze(hsm, at, pl_hsm_numbers_holds(hsm) ? &freeze : NULL);
}

/* Whether the copy serves, or is frozen only until its vault has carried out the confirmation. Only
 * a vault's list of keys says why a copy is frozen. `lists` is read when a disk first needs it. */
static pl_err will_serve(bool *out, struct pl_health **lists, const struct pl_custody *c,
                         const struct pl_copy *copy)
{
    struct pl_health_vault *v;
    struct pl_held *held;
    *out = copy->state == PL_COPY_ACTIVE;
    if (copy->state != PL_COPY_FROZEN)
        return PL_OK;
    if (!*lists)
        PL_TRY(pl_review_read_lists(lists, c->run->hsm));
    PL_TRY(pl_health_vault(&v, *lists, &pl_location_of(c, copy)->replica.place));
    PL_TRY(pl_hsm_explain(v->error, "vault %s", pl_short_id(&v->place).text));
    PL_TRY(pl_held_find(&held, *lists, v, copy->handle));
    *out = held && pl_freeze_cause_of(held->frozen_by) == PL_FROZEN_BY_RESTORE;
    return PL_OK;
}

static bool is_present_holder(const struct pl_copy *copy)
{
    return copy->role == PL_ROLE_HOLDER && !copy->gone;
}

/* Whether the quorum has undone a freeze or deletion that only `missing` holders had not confirmed.
 * All copies then serve. Two of them must have confirmed it, since one vault's word is not enough,
 * and the others must be too few to have rebuilt those two. */
static pl_err was_undone(bool *out, struct pl_health **lists, const struct pl_custody *c,
                         size_t missing)
{
    size_t holders = 0;
    PL_EACH_COPY(copy, &c->plan)
        holders += is_present_holder(copy);
    bool is_undone = holders >= missing + 2 && missing < c->plan.needed;
    PL_EACH_COPY(copy, &c->plan)
        if (is_undone && is_present_holder(copy))
            PL_TRY(will_serve(&is_undone, lists, c, copy));
    *out = is_undone;
    return PL_OK;
}

static pl_err review_file(struct pl_run *run, struct pl_health **lists,
                          const struct pl_review_order *order, const char *path, const char *name)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    struct pl_custody c PL_CLEANUP(pl_custody_close) = {0};
    struct pl_wanted wanted PL_CLEANUP(pl_wanted_free) = {0};
    struct pl_failure failure = {.error = PL_OK};
    const char *reason = NULL;
    PL_TRY(pl_hsm_explain(pl_file_read(&text, path, PL_DESCRIPTOR_MAX), "%s", path));
    PL_TRY(pl_custody_open(&c, run,
                           &(struct pl_custody_order){.text = pl_wr_span(&text),
                                                      .mode = PL_CUSTODY_READING,
                                                      .searches = true,
                                                      .insists = true,
                                                      .as = PL_AS_OWNER}));
    PL_TRY(pl_wanted_read(&wanted, c.crypto, run->hsm->app, run->anchor, path, pl_wr_span(&c.ids)));
    const bool is_saved = !wanted.m.versions_due.n && !wanted.m.has_change &&
                          pl_position_is_saved(path, pl_anchor_roster(run->anchor), order);
    bool is_undone = false;
    if (is_saved && !wanted.m.state_due.n)
        return PL_OK;
    PL_TRY(pl_custody_survey(&c));
    if (is_saved)
        pl_review_keep_failure(&failure, was_undone(&is_undone, lists, &c, wanted.m.state_due.n));
    if (is_undone)
        return PL_OK;
    pl_plan_take_state(&c.plan, &wanted.m);
    PL_EACH_COPY(copy, &c.plan) {
        const struct pl_location *at = pl_location_of(&c, copy);
        const char *why = judge(&wanted.m, c.plan.state, copy);
        if (!pl_review_is_restored(order, copy->vault_id))
            continue;
        if (copy->state == PL_COPY_UNKNOWN && !copy->gone)
            pl_review_keep_failure(&failure, pl_hsm_explain(at->seen.error, "vault %s",
                                                            pl_short_id(&at->replica.place).text));
        if (!why || (!pl_copy_is_live(copy) && copy->state != PL_COPY_HIDDEN))
            continue;
        pl_review_keep_failure(&failure, keep_frozen(run->hsm, &at->replica, &wanted.m, copy));
        reason = why;
    }
    PL_TRY(pl_failure_restore(&failure));
    if (reason)
        order->report(order->arg, name, reason, NULL);
    return PL_OK;
}

/* The disk's header names these shares, so the status must not go by the backup's earlier ones. */
static pl_err track_if_later(struct pl_hsm *hsm, const struct pl_health *h, const char *path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    const char *label = NULL;
    PL_TRY(pl_hsm_explain(pl_file_read(&text, path, PL_DESCRIPTOR_MAX), "%s", path));
    PL_TRY(pl_hsm_explain(pl_descriptor_read(&d, NULL, pl_wr_span(&text)), "%s", path));
    const struct pl_health_entry own = pl_health_entry_for(h, &d);
    for (size_t i = 0; !own.label && i < h->entries; i++) {
        const struct pl_health_entry *e = h->entry[i];
        if (!e->label || !pl_entries_share_secret(e, &own))
            continue;
        if (!pl_entry_precedes(e, &own))
            return PL_OK;
        label = e->label;
    }
    return label ? pl_review_track(hsm, pl_wr_span(&text), label) : PL_OK;
}

static void review_path(struct pl_run *run, const struct pl_health *h, struct pl_health **lists,
                        const struct pl_review_order *order, const char *path, const char *name)
{
    pl_hsm_enter();
    pl_err e =
        pl_store_has(path, PL_STORE_WANTED) ? review_file(run, lists, order, path, name) : PL_OK;
    if (e == PL_OK && h)
        e = track_if_later(run->hsm, h, path);
    if (e != PL_OK)
        order->report(order->arg, name, pl_hsm_detail(), e);
}

/* A command on a disk leaves its descriptor in disks/CONTAINER-DIGEST.key, and one on a tracked
 * name in disks/HANDLE.key. */
pl_err pl_review_disks(struct pl_run *run, const struct pl_health *h,
                       const struct pl_review_order *order)
{
    struct pl_health *lists PL_CLEANUP(pl_health_cleanup) = NULL;
    char directory[PL_HSM_PATH_SIZE], path[PL_HSM_PATH_SIZE];
    PL_TRY(pl_hsm_join(directory, run->hsm->folder, "/disks/"));
    DIR *d PL_CLEANUP(pl_dir_cleanup) = opendir(directory);
    if (!d)
        return errno == ENOENT ? PL_OK : pl_hsm_explain(pl_file_err(errno), "%s", directory);
    for (const struct dirent *file; (file = readdir(d));) {
        char name[sizeof(file->d_name)];
        const char *digest = strrchr(file->d_name, '-'), *suffix = strrchr(file->d_name, '.');
        if (!suffix || pl_store_kind_of(suffix + 1) != PL_STORE_KEY)
            continue;
        (void)snprintf(name, sizeof(name), "%.*s", digest ? (int)(digest - file->d_name) : 0,
                       file->d_name);
        PL_TRY(pl_hsm_join(path, directory, file->d_name));
        review_path(run, h, &lists, order, path, digest ? name : path);
    }
    return PL_OK;
}

/* A tracked item's record has no wanted state. */
void pl_review_warn_of_tracked(const struct pl_health *h, const struct pl_review_order *order)
{
    for (size_t i = 0; i < h->entries; i++) {
        const struct pl_health_entry *e = h->entry[i];
        bool survives = false;
        PL_EACH_HOLDER(c, e)
            survives |=
                !pl_holder_is_absent(c) && !pl_review_is_restored(order, c->vault->place.vault_id);
        if (!e->key.outside || survives || e->key.verdict == PL_VERDICT_LOST)
            continue;
        order->report(
            order->arg, "(tracked items)",
            "that no survivor holds lose each later change that was made through a descriptor "
            "file or by a member who does not sign; freeze those again",
            NULL);
        return;
    }
}

/* ---- After the confirmation ------------------------------------------------------------------ */

/* A disk that fails for good does not keep the folder from following the restore. */
static void keep_temporary_failure(void *arg, const char *key, const char *text, pl_err e)
{
    (void)key, (void)text;
    if (e && pl_err_may_pass(e))
        *(pl_err *)arg = e;
}

pl_err pl_hsm_follow_disks(struct pl_hsm *hsm)
{
    struct pl_run run PL_CLEANUP(pl_run_end);
    struct pl_restored vault[PL_VAULTS_MAX];
    pl_err failure = PL_OK;
    struct pl_review_order order = {
        .vault = vault, .report = keep_temporary_failure, .arg = &failure};
    pl_run_begin(&run, hsm);
    PL_TRY(pl_backup_restored(hsm, false, vault, &order.vaults));
    PL_TRY(pl_review_disks(&run, NULL, &order));
    return failure;
}
