/* The functions of private/key.h that use a team's records, and keys that follow theirs. */
#include "client/records/kinds/followed.h"
#include "client/holds/holds.h"
#include "client/records/kinds/followers.h"
#include "client/records/kinds/losses.h"
#include "client/records/sync/internal.h"
#include "client/vault_list/team.h"
#include "private/aftermath.h"
#include "private/records.h"
#include "private/team.h"

#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

enum { PATIENCE_MS = 3000, REFETCH_MS = 1000 };

static pl_err open_named(struct pl_sync **out, struct pl_hsm *hsm, const char *name)
{
    char path[PL_HSM_PATH_SIZE];
    *out = NULL;
    if (!pl_sync_has_cache(hsm))
        return PL_OK;
    PL_TRY(pl_store_path(path, hsm->folder, name, PL_STORE_KEY));
    return pl_sync_open(out, hsm, path, PATIENCE_MS);
}

bool pl_sync_is_uncached(const struct pl_hsm *hsm, pl_err e)
{
    if (pl_err_code(e) == PL_E_NAME_UNKNOWN)
        return pl_register_exists(hsm) && !pl_sync_has_cache(hsm);
    return pl_register_exists(hsm) && pl_err_is_about(e, PL_TOPIC_FILES);
}

pl_err pl_hsm_key_find(char out[PL_HSM_PATH_SIZE], bool *out_named, struct pl_hsm *hsm,
                       const char *name_or_path)
{
    struct pl_sync *r PL_CLEANUP(pl_sync_close) = NULL;
    char stored[PL_HSM_NAME_MAX + 1];
    const pl_err e = pl_hsm_folder_find(out, out_named, hsm->folder, name_or_path);
    if (pl_err_code(e) != PL_E_NAME_UNKNOWN || !pl_register_exists(hsm))
        return e;
    if (pl_hsm_check_name(name_or_path) != PL_OK)
        PL_TRY(pl_sync_open(&r, hsm, name_or_path, PATIENCE_MS));
    if (!r && pl_hsm_check_name(pl_app_name_stored(stored, name_or_path)) == PL_OK)
        PL_TRY(open_named(&r, hsm, name_or_path));
    PL_TRY(pl_sync_pull_patiently(r));
    return pl_hsm_folder_find(out, out_named, hsm->folder, name_or_path);
}

pl_err pl_hsm_descriptor(struct pl_hsm_result **out, struct pl_hsm *hsm, const char *name_or_path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    char path[PL_HSM_PATH_SIZE];
    bool named;
    *out = NULL;
    const pl_err e = pl_hsm_key_find(path, &named, hsm, name_or_path);
    if (e == PL_OK)
        PL_TRY(pl_hsm_explain(pl_file_read(&text, path, PL_DESCRIPTOR_MAX), "%s", path));
    else
        PL_TRY(pl_sync_is_uncached(hsm, e) ? pl_sync_fetch(&text, hsm, name_or_path) : e);
    return pl_result_of(out, &text, 0);
}

static pl_err sync_record(struct pl_sync *r)
{
    if (!r)
        return PL_OK;
    const bool known = r->cached.exists;
    r->displaced = false;
    PL_TRY(pl_sync_pull_patiently(r));
    PL_TRY(pl_sync_is_unsent(r) ? pl_sync_take(r, PATIENCE_MS) : PL_OK);
    return known && r->displaced ? pl_sync_overtaken(r) : PL_OK;
}

static pl_err (*admins_step)(struct pl_hsm *hsm);

void pl_follow_restores_with(pl_err (*step)(struct pl_hsm *hsm)) { admins_step = step; }

/* A name that fails for good has a problem of its own in the status, and does not hold this up. */
static pl_err follow_restore(struct pl_hsm *hsm, const struct pl_anchor *anchor)
{
    struct pl_losses report PL_CLEANUP(pl_losses_free) = {0};
    const struct pl_roster *roster = pl_anchor_roster(anchor);
    const struct pl_api_team_group *group = pl_restore_group(roster);
    const struct pl_roster_member *self = pl_anchor_member(anchor, hsm->app);
    char path[PL_HSM_PATH_SIZE];
    if (!self || !pl_register_exists(hsm) || !pl_folder_must_follow(hsm->folder, anchor))
        return PL_OK;
    PL_TRY(pl_hsm_spread_holds(hsm));
    PL_TRY(pl_hsm_join(path, hsm->folder, "/disks"));
    const bool has_disks = self->admin_bit && pl_file_there(path);
    if (has_disks && !admins_step) /* the folder goes on merging records until a command follows */
        return PL_OK;
    const pl_err of_disks = has_disks ? admins_step(hsm) : PL_OK;
    struct pl_sync_order order = {0};
    const pl_err e = pl_sync_all(hsm, &order);
    PL_TRY(e != PL_OK && pl_err_may_pass(e) ? e : PL_OK);
    PL_TRY(of_disks);
    PL_REQUIRE(!order.unfinished, DESCRIPTOR_BUSY); /* a repair may have a key's lease */
    PL_TRY(pl_losses_read_signed(&report, hsm, group));
    if (pl_roster_in_group(roster, self, pl_span_str(group->name)))
        PL_TRY(pl_losses_acknowledge(NULL, hsm, group->name));
    PL_TRY(pl_followed_path(path, hsm->folder, group));
    /* A read-only folder caches no records, so it has nothing to give a second time. */
    (void)!pl_file_write(path, pl_wr_span(&report.text), 0600, PL_FILE_REPLACE);
    return PL_OK;
}

pl_err pl_hsm_follow_restore(struct pl_hsm *hsm, uint64_t *serial)
{
    const struct pl_anchor *anchor = hsm->anchor;
    const struct pl_roster *roster = anchor ? pl_anchor_roster(anchor) : NULL;
    if (!roster || roster->m.serial == *serial)
        return PL_OK;
    pl_hsm_enter();
    PL_TRY(follow_restore(hsm, anchor));
    *serial = roster->m.serial;
    return PL_OK;
}

/* New vaults take what a folder knows only once somebody has filled them. A folder that has never
 * read a record has nothing to give, and its instance id may be false. */
static bool must_fill(const struct pl_hsm *hsm)
{
    struct pl_store_list cached PL_CLEANUP(pl_store_list_free) = {0};
    return pl_sync_has_cache(hsm) && pl_roster_awaits_restore(pl_anchor_roster(hsm->anchor)) &&
           pl_store_cached_names(&cached, hsm->folder) == PL_OK && cached.n > 0;
}

pl_err pl_sync_folder(struct pl_hsm *hsm, struct pl_steps *steps, struct pl_wr *unchanged)
{
    pl_hsm_enter();
    PL_REQUIRE(!pl_engine_is_current(hsm->engine), CALL_BLOCKING);
    if (pl_sync_has_cache(hsm))
        pl_hsm_refresh(hsm);
    (void)!pl_hsm_follow_restore(hsm, &(uint64_t){0}); /* the status shows a failure */
    const bool fills = !hsm->records_synced && !hsm->records_filled && must_fill(hsm);
    PL_TRY(pl_sync_all(hsm, &(struct pl_sync_order){.fills = fills,
                                                    .only_listed = hsm->records_synced,
                                                    .steps = steps,
                                                    .unchanged = unchanged}));
    hsm->records_synced = true;
    return PL_OK;
}

static bool recall(struct pl_remembered *out, struct pl_register *out_reg, struct pl_hsm *hsm,
                   const char *name)
{
    return hsm->folder && pl_register_exists(hsm) && pl_register_open(out_reg, hsm, 0) == PL_OK &&
           pl_sync_recall(out, out_reg, name);
}

int64_t pl_hsm_record_age_ms(struct pl_hsm *hsm, struct pl_record_feed *feed, const char *name,
                             int64_t most_ms)
{
    struct pl_register reg PL_CLEANUP(pl_register_close) = {0};
    struct pl_remembered m;
    const int64_t until_ms =
        recall(&m, &reg, hsm, name) ? pl_record_feed_covers(feed, name, &m) : 0;
    const int64_t age_ms = pl_now_ms() - until_ms;
    if (!until_ms || age_ms >= most_ms || !pl_sync_has_files_of(&m, &reg, hsm->folder, name))
        return PL_RECORD_AGE_UNKNOWN;
    return age_ms;
}

enum pl_record_check pl_hsm_check_record(struct pl_hsm *hsm, const char *name,
                                         void (*meanwhile)(void *arg), void *arg)
{
    struct pl_register reg PL_CLEANUP(pl_register_close) = {0};
    struct pl_remembered m;
    bool same = false;
    if (!recall(&m, &reg, hsm, name) || !pl_sync_has_files_of(&m, &reg, hsm->folder, name) ||
        pl_register_compare(&same, &reg, name, &m.outline, (struct pl_meanwhile){meanwhile, arg}) !=
            PL_OK)
        return PL_RECORD_UNCHECKED;
    if (same)
        pl_sync_store_outline(&reg, name, &m);
    else
        pl_sync_forget_outline(&reg, name);
    return same ? PL_RECORD_UNCHANGED : PL_RECORD_CHANGED;
}

pl_err pl_hsm_sync(struct pl_hsm *hsm, const char *name)
{
    struct pl_sync *r PL_CLEANUP(pl_sync_close) = NULL;
    if (!name)
        return pl_sync_folder(hsm, NULL, NULL);
    pl_hsm_enter();
    PL_REQUIRE(!pl_engine_is_current(hsm->engine), CALL_BLOCKING);
    if (pl_hsm_check_record(hsm, name, NULL, NULL) == PL_RECORD_UNCHANGED)
        return PL_OK;
    pl_hsm_enter();
    PL_TRY(open_named(&r, hsm, name));
    return sync_record(r);
}

pl_err pl_hsm_key_forget(struct pl_hsm *hsm, const char *name)
{
    struct pl_sync *r PL_CLEANUP(pl_sync_close) = NULL;
    pl_hsm_enter();
    PL_TRY(open_named(&r, hsm, name));
    return pl_sync_remove(r);
}

/* ---- For callers that have only an app ------------------------------------------------------- */

void pl_app_sync_close(struct pl_app_sync *a)
{
    pl_sync_close(&a->record);
    pl_hsm_close(a->borrowed);
}

pl_err pl_app_sync_open(struct pl_app_sync *out, struct pl_app *app, const struct pl_anchor *anchor,
                        const char *descriptor)
{
    *out = (struct pl_app_sync){0};
    if (!anchor || !anchor->team)
        return PL_OK;
    pl_hsm_enter();
    PL_TRY(app->locked_in ? PL_OK : pl_hsm_borrow(&out->borrowed, app, anchor, NULL, 0));
    struct pl_hsm *hsm = out->borrowed ? out->borrowed : app->locked_in;
    PL_TRY(pl_acting_find_existing(hsm));
    return pl_sync_open(&out->record, hsm, descriptor, PATIENCE_MS);
}

static pl_err tell(struct pl_app *app, pl_err e)
{
    if (e != PL_OK)
        pl_app_say(app, pl_hsm_detail(), "");
    return e;
}

pl_err pl_descriptor_sync(struct pl_app *app, const struct pl_anchor *anchor, const char *path)
{
    struct pl_app_sync a PL_CLEANUP(pl_app_sync_close) = {0};
    PL_TRY(tell(app, pl_app_sync_open(&a, app, anchor, path)));
    PL_TRY(tell(app, (pl_file_there(path) ? pl_sync_pull : pl_sync_pull_patiently)(a.record)));
    if (!a.record || !pl_sync_is_writable(a.record) || !pl_sync_is_unsent(a.record))
        return PL_OK;
    return tell(app, pl_sync_keep(a.record));
}

static pl_err claim(struct pl_sync *r, const char *descriptor)
{
    PL_TRY(pl_sync_await(r, PATIENCE_MS));
    PL_TRY(pl_file_there(descriptor) ? PL_OK : pl_sync_take(r, PATIENCE_MS));
    PL_REQUIRE(!pl_bundle_has_key(&r->cached.bundle) && !pl_file_there(descriptor), NAME_TAKEN);
    return PL_OK;
}

pl_err pl_app_sync_claim(struct pl_app_sync *out, struct pl_app *app,
                         const struct pl_anchor *anchor, const char *descriptor)
{
    PL_TRY(tell(app, pl_app_sync_open(out, app, anchor, descriptor)));
    const pl_err claimed = out->record ? claim(out->record, descriptor) : PL_OK;
    if (pl_err_code(claimed) != PL_E_DENIED || pl_acting_now())
        return tell(app, claimed);
    pl_sync_close(&out->record); /* the caller is no member */
    return PL_OK;
}

/* ---- Keys that have moved -------------------------------------------------------------------- */

bool pl_hsm_key_may_refetch(const struct pl_hsm_key *key)
{
    const struct pl_hsm_key *opened = key->opened;
    return pl_register_exists(key->hsm) && !opened->grant && pl_now_ms() >= opened->refetch_ms;
}

void pl_hsm_key_refetch(struct pl_hsm_key *any, struct pl_hsm *through, unsigned patience_ms)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    struct pl_sync *r PL_CLEANUP(pl_sync_close) = NULL;
    struct pl_hsm_key *key = any->opened;
    void (*const before)(struct pl_hsm_key *, struct pl_hsm *) =
        atomic_exchange(&key->before_refetch, NULL);
    if (before)
        before(key, through);
    if (!key->fetched && pl_sync_open(&r, through, key->path, patience_ms) == PL_OK)
        (void)!pl_sync_pull(r);
    /* An application may keep its descriptor in a database, or in a read-only file. */
    const bool is_named = key->fetched || (!r && pl_app_name_split(NULL, key->name));
    if (is_named ? pl_sync_fetch(&text, through, key->name) == PL_OK
                 : !r && pl_followed_fetch(&text, through, pl_wr_span(&key->descriptor)) == PL_OK) {
        (void)pl_hsm_key_follow(key, true); /* a first look at the file would undo the offer */
        pl_hsm_key_offer(key, pl_wr_span(&text));
    }
    key->refetch_ms = pl_now_ms() + REFETCH_MS;
    pl_hsm_key_follow(key, true);
}

/* As a refresh does, it works without the engine, which may stop meanwhile. */
static void refetch_doubted(struct pl_hsm *hsm)
{
    struct pl_hsm *borrowed = NULL;
    if (!hsm->doubted)
        return;
    struct pl_app *app = pl_hsm_lock(hsm);
    if (pl_hsm_key_may_refetch(hsm->doubted) &&
        pl_hsm_borrow(&borrowed, app, hsm->anchor, hsm->given_place, hsm->given_places) == PL_OK)
        pl_hsm_key_refetch(hsm->doubted, borrowed, 0);
    pl_hsm_close(borrowed);
    app->locked_in = hsm;
    pl_hsm_unlock(hsm, PL_OK);
    pl_hsm_key_close(atomic_exchange(&hsm->doubted, NULL));
}

void pl_hsm_key_doubt(struct pl_hsm_key *key)
{
    struct pl_hsm_key *none = NULL;
    if (!pl_hsm_key_may_refetch(key))
        return;
    key->hsm->after_refresh = refetch_doubted;
    key->opened->references++;
    if (!atomic_compare_exchange_strong(&key->hsm->doubted, &none, key->opened))
        key->opened->references--;
    pl_hsm_refresh_start(key->hsm, true);
}

/* A copy of the descriptor that changed elsewhere would leave the team with an outdated one. */
pl_err pl_sync_check_absent(struct pl_hsm *hsm, const struct pl_descriptor *d,
                            struct pl_span descriptor)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    const pl_err e = pl_sync_fetch(&text, hsm, d->m.name);
    if (e == PL_OK && pl_kin_continues(pl_kinship_of(descriptor, pl_wr_span(&text))))
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT),
                              "the team keeps this descriptor, so a copy cannot be changed; give "
                              "--key %s in a member's folder",
                              PL_KEY_SHOWN(d->m.name));
    pl_hsm_enter();
    return PL_OK;
}
