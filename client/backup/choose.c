/* Which of a folder's backups to restore. It is the newest one with keys of a lost vault. But a
 * successor that was lost before it had its predecessor's keys must not hide those, because the
 * next successor restores only one backup. */
#include "client/backup/backup.h"
#include "policy/team/roster.h"
#include "private/restoring.h"

#include <string.h>

/* What a backup has of the lost vaults, without those of which a newer backup has a file. */
struct worth {
    bool lost, faulty;
    uint64_t keys, records;
    bool serves[PL_VAULTS_MAX]; /* by the successor's place in the roster */
    uint64_t keys_for[PL_VAULTS_MAX];
};

static bool is_newest_file(const struct pl_backup_list *list, size_t at, const uint8_t *vault_id)
{
    char path[PL_HSM_PATH_SIZE];
    for (size_t i = 0; i <= at; i++)
        if (pl_backup_list_path(path, list, i) == PL_OK && pl_backup_has_vault(path, vault_id))
            return i == at;
    return false;
}

static struct worth assess(const struct pl_roster *roster, const struct pl_backup_list *list,
                           size_t at, const char *path)
{
    struct pl_backup_set set PL_CLEANUP(pl_backup_close) = {0};
    struct pl_backup_event file;
    struct worth w = {0};
    for (size_t i = 0; i < roster->m.successors.n && !w.faulty; i++) {
        const struct pl_api_succession *s = &roster->m.successors.v[i];
        if (pl_roster_vault(roster, s->from) || !pl_roster_vault(roster, s->to) ||
            !is_newest_file(list, at, s->from))
            continue;
        w.faulty = !w.lost && pl_backup_open(&set, path) != PL_OK;
        w.lost = true;
        if (w.faulty)
            break;
        w.faulty = pl_backup_check(&file, &set, s->from) != PL_OK;
        w.keys += file.keys;
        w.records += file.records;
        const size_t to = (size_t)(pl_roster_vault(roster, s->to) - roster->m.vaults.v);
        w.serves[to] |= file.keys || file.records;
        w.keys_for[to] += file.keys;
    }
    pl_hsm_enter();
    return w;
}

/* A faulty backup may have keys, so it is chosen and its fault is reported. */
static unsigned rank(const struct worth *w)
{
    return w->keys || w->faulty ? 3 : w->records ? 2 : w->lost;
}

/* ---- An older backup with more keys ---------------------------------------------------------- */

static bool has_more_keys(const struct worth *older, const struct worth *chosen)
{
    for (size_t i = 0; chosen->keys && !chosen->faulty && i < PL_VAULTS_MAX; i++)
        if (chosen->serves[i] && older->keys_for[i] > chosen->keys_for[i])
            return true;
    return false;
}

static bool is_restored(const struct pl_roster *r, const uint8_t *lost_id)
{
    for (size_t i = 0; i < r->m.restored.n; i++)
        if (!pl_restore_is_listed(&r->m.restored.v[i]) &&
            pl_roster_succeeds(r, lost_id, r->m.restored.v[i].vault_id))
            return true;
    return false;
}

static size_t count_unrestored(const struct pl_roster *r)
{
    size_t n = 0;
    for (size_t i = 0; i < r->m.lost.n; i++)
        n += !is_restored(r, r->m.lost.v[i].p);
    return n;
}

/* A backup may have lacked a few vaults, whose successors a repair fills instead. */
bool pl_restore_is_due(const struct pl_team *team)
{
    const struct pl_roster *r = pl_anchor_roster(team->anchor);
    return pl_roster_awaits_restore(r) || 3 * count_unrestored(r) >= r->m.vaults.n;
}

/* Whether the roster says that most vaults were lost, and confirms no restore of them. Records may
 * have been lost too, so that no index shows what is missing. */
static bool follows_loss(const struct pl_roster *r)
{
    return pl_roster_awaits_restore(r) || 2 * count_unrestored(r) > r->m.vaults.n;
}

static pl_err read_index(struct pl_index **out, const struct pl_team *team,
                         const struct pl_backup_set *set)
{
    struct pl_hsm *hsm PL_CLEANUP(pl_hsm_cleanup) = NULL;
    PL_TRY(pl_hsm_borrow(&hsm, team->app, team->anchor, NULL, 0));
    return pl_index_open(out, set, hsm);
}

/* Why this backup may lack keys by accident; NULL if the team has deleted or moved them. */
static const char *doubt_of(const struct pl_team *team, const char *path)
{
    struct pl_backup_set set PL_CLEANUP(pl_backup_close) = {0};
    struct pl_index *index PL_CLEANUP(pl_index_free) = NULL;
    if (pl_backup_open(&set, path) != PL_OK)
        return "the newer one cannot be read";
    if (follows_loss(set.roster))
        return "the newer one follows a loss of most vaults without a confirmed restore";
    if (read_index(&index, team, &set) != PL_OK)
        return "the newer one has no readable index that shows why";
    for (size_t i = 0; i < index->shown.items; i++)
        if (index->item[i].lack >= PL_LACK_LOST)
            return "the newer one lacks items that the team had not deleted";
    return NULL;
}

pl_err pl_backup_choose(char out[static PL_HSM_PATH_SIZE], const struct pl_team *team,
                        const struct pl_roster *roster, const char *folder)
{
    struct pl_backup_list list PL_CLEANUP(pl_backup_list_free) = {0};
    char path[PL_HSM_PATH_SIZE];
    struct worth best = {0};
    PL_TRY(pl_backup_list(&list, folder));
    for (size_t i = 0; i < list.n; i++) {
        PL_TRY(pl_backup_list_path(path, &list, i));
        const struct worth w = assess(roster, &list, i, path);
        const char *doubt = has_more_keys(&w, &best) ? doubt_of(team, out) : NULL;
        if (doubt)
            return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT),
                                  "%s is newer, but %s has more keys for the same successor, which "
                                  "restores only one, and %s; name one of them",
                                  out, path, doubt);
        if (rank(&w) > rank(&best)) {
            best = w;
            memcpy(out, path, sizeof(path));
        }
    }
    if (best.lost)
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(BACKUP_SUCCESSOR),
                          "this folder has roster %llu; if the team has a later one, renew the "
                          "folder with `pleiad join`",
                          (unsigned long long)roster->m.serial);
}
