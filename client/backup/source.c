/* Backups as the source of a restore, before any vault is involved. */
#include "client/backup/backup.h"
#include "private/restoring.h"
#include "private/team_state.h"

#include <libgen.h>
#include <stdlib.h>
#include <string.h>

/* Lists the backups in the folder of this one. `folder` backs the list. */
static void list_beside(struct pl_backup_list *out, char folder[static PL_HSM_PATH_SIZE],
                        const char *backup)
{
    (void)snprintf(folder, PL_HSM_PATH_SIZE, "%s", backup);
    (void)!pl_backup_list(out, dirname(folder));
}

static pl_err find_first(char out[static PL_HSM_PATH_SIZE], const char *folder)
{
    struct pl_backup_list list PL_CLEANUP(pl_backup_list_free) = {0};
    pl_hsm_enter();
    PL_TRY(pl_backup_list(&list, folder));
    return pl_backup_list_path(out, &list, 0);
}

/* ---- Verifying ------------------------------------------------------------------------------- */

static uint64_t highest_serial(const struct pl_backup_set *set)
{
    uint64_t serial = 0;
    for (size_t i = 0; i < set->roster->m.vaults.n; i++) {
        struct pl_backup_reader file PL_CLEANUP(pl_backup_reader_close) = {0};
        (void)!pl_backup_reader_open(&file, set, set->roster->m.vaults.v[i].vault_id);
        if (pl_parts_are_backup(&file.parts, set->m.team) && file.parts.m.serial > serial)
            serial = file.parts.m.serial;
    }
    pl_hsm_enter();
    return serial;
}

/* Verifies the backup at source->path, and sets the other members. */
static pl_err examine(struct pl_backup_source *source, const uint8_t *team)
{
    struct pl_backup_set set PL_CLEANUP(pl_backup_close) = {0};
    struct pl_backup_event file;
    struct pl_index_head head;
    PL_TRY(pl_backup_open(&set, source->path));
    if (memcmp(set.m.team, team, sizeof(set.m.team)) != 0)
        return pl_hsm_explain(PL_FAIL(ROSTER_TEAM), "%s is a backup of another team", set.path);
    source->serial = highest_serial(&set);
    memcpy(source->config, set.roster->m.config, sizeof(source->config));
    const uint64_t dispensable = pl_backup_dispensable(&set);
    for (size_t i = 0; i < set.roster->m.vaults.n; i++)
        if (!(dispensable >> i & 1))
            PL_TRY(pl_backup_check(&file, &set, set.roster->m.vaults.v[i].vault_id));
        else
            source->lacks_vaults = true;
    PL_TRY(pl_index_check(&head, &set));
    if (head.incomplete)
        return pl_hsm_explain(PL_FAIL(BACKUP_PARTIAL), "%s lacks items that the vaults had",
                              set.path);
    return PL_OK;
}

bool pl_backup_find_whole(char out[static PL_HSM_PATH_SIZE], const char *beside,
                          const uint8_t team[static 32])
{
    struct pl_backup_list list PL_CLEANUP(pl_backup_list_free) = {0};
    struct pl_backup_source one = {0};
    char folder[PL_HSM_PATH_SIZE];
    bool found = false;
    list_beside(&list, folder, beside);
    for (size_t i = 0; !found && i < list.n; i++)
        found = pl_backup_list_path(one.path, &list, i) == PL_OK && examine(&one, team) == PL_OK;
    memcpy(out, one.path, sizeof(one.path));
    pl_hsm_enter();
    return found;
}

pl_err pl_backup_examine(struct pl_backup_source *out, const struct pl_backup_order *order,
                         const uint8_t team[static 32])
{
    char fault[PL_DETAIL_SIZE], whole[PL_HSM_PATH_SIZE];
    *out = (struct pl_backup_source){0};
    PL_TRY(find_first(out->path, order->folder));
    const pl_err e = examine(out, team);
    const bool is_damaged = pl_err_class(e) == PL_C_CORRUPT;
    if (e == PL_OK || (order->force && is_damaged))
        return PL_OK;
    (void)snprintf(fault, sizeof(fault), "%s", pl_hsm_detail());
    if (pl_backup_find_whole(whole, out->path, team))
        return pl_hsm_explain(e,
                              "%s; nothing was changed, and the newest whole backup is %s (name "
                              "that one to restore it)",
                              fault, whole);
    return pl_hsm_explain(e, "%s; nothing was changed, and no whole backup of the team is there%s",
                          fault,
                          is_damaged ? ", but --force restores whatever is intact"
                                     : ", so check the path and the team's id");
}

/* ---- Their rosters --------------------------------------------------------------------------- */

static pl_err learn(const char *folder, const char *backup, const uint8_t *team)
{
    struct pl_team_state *state PL_CLEANUP(pl_team_state_free) = NULL;
    /* No vault has signed an anchor that lies in a backup. */
    if (pl_team_is_folder(backup) || pl_team_state_read(&state, backup, team) != PL_OK)
        return PL_OK;
    const pl_err e = pl_team_state_learn(folder, state);
    return pl_err_code(e) == PL_E_ROSTER_FORK ? pl_hsm_explain(e, "%s", backup) : e;
}

pl_err pl_backup_learn(const char *folder, const struct pl_backup_order *order,
                       const uint8_t team[static 32])
{
    struct pl_backup_list list PL_CLEANUP(pl_backup_list_free) = {0};
    char path[PL_HSM_PATH_SIZE], parent[PL_HSM_PATH_SIZE];
    PL_TRY(find_first(path, order->folder));
    PL_TRY(learn(folder, path, team));
    list_beside(&list, parent, path);
    for (size_t i = 0; i < list.n; i++) {
        PL_TRY(pl_backup_list_path(path, &list, i));
        const pl_err e = learn(folder, path, team);
        if (pl_err_code(e) != PL_E_ROSTER_FORK)
            PL_TRY(e);
        else
            (void)pl_backup_report(
                order, &(struct pl_backup_event){.path = path, .error = e, .detail = ""});
    }
    pl_hsm_enter();
    return PL_OK;
}
