/* Changes since the backup that only one folder remembers: those to disks, whose wanted state is in
 * no record, and those that a signer of the confirmation has seen. The files are read directly,
 * because fetching the team's records could replace them. */
#include "client/custody/custody.h"
#include "client/store/kv_names.h"
#include "client/backup/unrecorded.h"
#include "client/backup/restore_report.h"

#include <dirent.h>
#include <errno.h>
#include <string.h>
#include <sys/stat.h>

enum { CLOCK_SKEW_S = 120 };

/* An earlier wanted state is in the backup, or was replaced at another desk. */
static bool is_after_backup(const struct pl_review_order *order, const char *descriptor)
{
    char path[PL_HSM_PATH_SIZE];
    struct stat st;
    if (pl_store_beside(path, descriptor, PL_STORE_WANTED) != PL_OK || stat(path, &st) != 0)
        return false;
    for (size_t i = 0; i < order->vaults; i++)
        if (st.st_mtime + CLOCK_SKEW_S >= order->vault[i].date_s)
            return true;
    return false;
}

/* Why a restored copy stays frozen, or NULL. */
static const char *judge(const struct pl_api_wanted *m, enum pl_hsm_change state,
                         const struct pl_copy *copy)
{
    if (pl_is_removal(state))
        return "stays frozen, because your folder says that it was deleted; delete it again";
    if (pl_review_has_other_policy(copy, m->policy))
        return "stays frozen, because your folder has another policy; repeat that change";
    if (copy->min_version && m->min_version > copy->min_version)
        return "stays frozen, because your folder retires versions that it allows";
    return state && state != PL_HSM_UNFREEZE ? "stays frozen, as your folder says" : NULL;
}

static pl_err review_file(struct pl_run *run, const struct pl_review_order *order, const char *path,
                          const char *name)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    struct pl_custody c PL_CLEANUP(pl_custody_close) = {0};
    struct pl_wanted wanted PL_CLEANUP(pl_wanted_free) = {0};
    const char *reason = NULL;
    PL_TRY(pl_hsm_explain(pl_file_read(&text, path, PL_DESCRIPTOR_MAX), "%s", path));
    PL_TRY(pl_custody_open(&c, run,
                           &(struct pl_custody_order){.text = pl_wr_span(&text),
                                                      .mode = PL_CUSTODY_READING,
                                                      .searches = true,
                                                      .insists = true,
                                                      .as = PL_AS_OWNER}));
    PL_TRY(pl_wanted_read(&wanted, c.crypto, run->hsm->app, run->anchor, path, pl_wr_span(&c.ids)));
    PL_TRY(pl_custody_survey(&c));
    pl_custody_take_state(&c, &wanted.m);
    PL_EACH_COPY(copy, &c.plan) {
        const struct pl_location *at = pl_location_of(&c, copy);
        const char *why = judge(&wanted.m, c.plan.state, copy);
        if (!pl_review_is_restored(order, copy->vault_id))
            continue;
        if (copy->state == PL_COPY_UNKNOWN && !copy->gone)
            return pl_hsm_explain(at->seen.error, "vault %s", pl_short_id(&at->replica.place).text);
        if (!why || (copy->state != PL_COPY_FROZEN && copy->state != PL_COPY_HIDDEN))
            continue;
        PL_TRY(pl_review_freeze(run->hsm, &at->replica));
        reason = why;
    }
    if (reason)
        order->report(order->arg, name, reason, NULL);
    return PL_OK;
}

static void review_path(struct pl_run *run, const struct pl_review_order *order, const char *path,
                        const char *name)
{
    pl_hsm_enter();
    const pl_err e = is_after_backup(order, path) ? review_file(run, order, path, name) : PL_OK;
    if (e != PL_OK)
        order->report(order->arg, name, pl_hsm_detail(), e);
}

/* A command on a disk leaves its descriptor in disks/CONTAINER-DIGEST.key, and one on a tracked
 * name in disks/HANDLE.key. */
pl_err pl_review_disks(struct pl_run *run, const struct pl_review_order *order)
{
    char directory[PL_HSM_PATH_SIZE], path[PL_HSM_PATH_SIZE];
    PL_TRY(pl_hsm_join(directory, run->hsm->folder, "/disks/"));
    DIR *d PL_CLEANUP(pl_dir_cleanup) = opendir(directory);
    if (!d)
        return errno == ENOENT ? PL_OK : pl_hsm_explain(pl_file_err(errno), "%s", directory);
    for (const struct dirent *file; (file = readdir(d));) {
        char name[sizeof(file->d_name)];
        const char *digest = strrchr(file->d_name, '-');
        (void)snprintf(name, sizeof(name), "%.*s", digest ? (int)(digest - file->d_name) : 0,
                       file->d_name);
        PL_TRY(pl_hsm_join(path, directory, file->d_name));
        review_path(run, order, path, digest ? name : path);
    }
    return PL_OK;
}

pl_err pl_review_folder(struct pl_hsm *hsm, struct pl_review_order order)
{
    struct pl_run run PL_CLEANUP(pl_run_end) = {0};
    struct pl_store_list names PL_CLEANUP(pl_store_list_free) = {0};
    struct pl_restored vault[PL_VAULTS_MAX];
    char path[PL_HSM_PATH_SIZE];
    size_t n;
    pl_hsm_refresh_now(hsm);
    pl_run_begin(&run, hsm);
    const pl_err e = pl_backup_restored(hsm, false, vault, &n);
    if (e != PL_OK) {
        order.report(order.arg, "(vaults)", pl_hsm_detail(), e);
        PL_TRY(pl_backup_restored(hsm, true, vault, &n));
    }
    order.vault = vault;
    order.vaults = 0;
    for (size_t i = 0; i < n; i++)
        if (!vault[i].confirmed)
            vault[order.vaults++] = vault[i];
    PL_TRY(pl_store_names(&names, hsm->folder));
    for (size_t i = 0; i < names.n; i++) {
        PL_TRY(pl_store_path(path, hsm->folder, names.text[i], PL_STORE_KEY));
        if (pl_kv_name_kind(pl_span_str(names.text[i])) == PL_KV_OTHER && pl_file_there(path))
            review_path(&run, &order, path, names.text[i]);
    }
    return pl_review_disks(&run, &order);
}
