/* A folder of backups: adding one, telling which are good, and removing the old ones.
 *
 * Only names and contents count, so a folder may be copied through object storage. The file
 * .unconfirmed lists the backups whose rehearsal or upload has not succeeded. It lies beside them,
 * because the uploaded copy of a backup must not say so. */
#include "client/hsm/round.h"
#include "client/store/stored.h"
#include "client/backup/backup.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define UNCONFIRMED_FILE "/.unconfirmed"
#define NAME_FORMAT      "%Y%m%dT%H%M%SZ"
enum { KEEP = 7, OPEN_FOLDERS = 8, DAY_S = 24 * 3600, NAME_LEAD_S = 3600, NAMES_BYTES = 1 << 20 };

/* ---- Files ----------------------------------------------------------------------------------- */

static int remove_entry(const char *path, const struct stat *st, int kind, struct FTW *at)
{
    (void)st, (void)kind, (void)at;
    return remove(path);
}

pl_err pl_backup_remove(const char *path)
{
    if (nftw(path, remove_entry, OPEN_FOLDERS, FTW_DEPTH | FTW_PHYS) == 0 || errno == ENOENT)
        return PL_OK;
    return pl_hsm_explain(pl_file_err(errno), "%s", path);
}

/* Unlike a member's files, these get the modes that the umask allows. */
pl_err pl_backup_append(const char *path, struct pl_span bytes, bool line)
{
    const int fd = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0666);
    if (fd < 0)
        return pl_hsm_explain(pl_file_err(errno), "%s", path);
    pl_err e = pl_fd_write(fd, bytes);
    if (e == PL_OK && line)
        e = pl_fd_write(fd, PL_LIT("\n"));
    if (close(fd) != 0 && e == PL_OK)
        e = pl_file_err(errno);
    return pl_hsm_explain(e, "%s", path);
}

static int sync_entry(const char *path, const struct stat *st, int kind, struct FTW *at)
{
    (void)st, (void)kind, (void)at;
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    const int failed = fd < 0 || fsync(fd) != 0, error = errno;
    if (fd >= 0)
        close(fd);
    errno = error;
    return failed;
}

static pl_err move_durably(const char *from, const char *to)
{
    if (nftw(from, sync_entry, OPEN_FOLDERS, FTW_DEPTH | FTW_PHYS) != 0 || rename(from, to) != 0)
        return pl_hsm_explain(pl_file_err(errno), "%s", to);
    return pl_hsm_explain(pl_folder_sync(to), "%s", to);
}

/* ---- Adding ---------------------------------------------------------------------------------- */

struct folder {
    struct pl_backup_list list;
    struct pl_wr unconfirmed;
};

static void folder_free(struct folder *f)
{
    pl_backup_list_free(&f->list);
    pl_wr_free(&f->unconfirmed);
}

static pl_err unless_missing(pl_err e) { return pl_err_code(e) == PL_E_FILE_MISSING ? PL_OK : e; }

static pl_err read_folder(struct folder *out, const char *folder)
{
    char path[PL_HSM_PATH_SIZE];
    out->unconfirmed = pl_wr_heap(NAMES_BYTES);
    PL_TRY(unless_missing(pl_backup_list(&out->list, folder)));
    pl_hsm_enter();
    PL_TRY(pl_hsm_join(path, folder, UNCONFIRMED_FILE));
    return pl_hsm_explain(unless_missing(pl_file_read(&out->unconfirmed, path, NAMES_BYTES)), "%s",
                          path);
}

static const char *name_of(const struct folder *f, size_t i)
{
    return f->list.entry ? f->list.entry[i]->d_name : "";
}

static bool is_unconfirmed(const struct folder *f, const char *name)
{
    return f->unconfirmed.n && memmem(f->unconfirmed.p, f->unconfirmed.n, name, strlen(name));
}

static void add_line(struct pl_wr *out, const char *line)
{
    pl_wr_str(out, line);
    pl_wr_u8(out, '\n');
}

pl_err pl_backup_confirm(const char *folder, const char *backup, bool confirmed)
{
    struct folder f PL_CLEANUP(folder_free) = {0};
    struct pl_wr names PL_CLEANUP(pl_wr_free) = pl_wr_heap(NAMES_BYTES);
    const char *name = strrchr(backup, '/') + 1;
    char path[PL_HSM_PATH_SIZE], next[PL_HSM_PATH_SIZE];
    PL_TRY(read_folder(&f, folder));
    for (size_t i = 0; i < f.list.n; i++)
        if (is_unconfirmed(&f, name_of(&f, i)) && strcmp(name_of(&f, i), name) != 0)
            add_line(&names, name_of(&f, i));
    if (!confirmed)
        add_line(&names, name);
    PL_TRY(pl_wr_end(&names));
    PL_TRY(pl_hsm_join(path, folder, UNCONFIRMED_FILE));
    PL_TRY(pl_hsm_join(next, path, ".next"));
    PL_TRY(pl_backup_remove(next));
    if (!names.n)
        return pl_backup_remove(path);
    PL_TRY(pl_backup_append(next, pl_wr_span(&names), false));
    return move_durably(next, path);
}

/* A new backup sorts after the others, unless their clock was far ahead. */
pl_err pl_backup_name(char out[static PL_HSM_PATH_SIZE], const char *folder, int64_t date_s)
{
    struct folder f PL_CLEANUP(folder_free) = {0};
    char name[32];
    time_t s = date_s;
    struct tm tm = {0};
    PL_TRY(read_folder(&f, folder));
    for (size_t i = 0; i < f.list.n; i++) {
        const time_t named = strptime(name_of(&f, i), NAME_FORMAT, &tm) ? timegm(&tm) : 0;
        s = named >= s && named < date_s + NAME_LEAD_S ? named + 1 : s;
    }
    for (*out = '\0'; !*out || pl_file_there(out); s++) {
        PL_REQUIRE(gmtime_r(&s, &tm) && strftime(name, sizeof(name), "/" NAME_FORMAT, &tm), CLOCK);
        PL_TRY(pl_hsm_join(out, folder, name));
    }
    return PL_OK;
}

pl_err pl_backup_publish(const char *folder, const char *backup, bool confirmed)
{
    char unfinished[PL_HSM_PATH_SIZE];
    PL_TRY(pl_hsm_join(unfinished, folder, PL_UNFINISHED));
    PL_TRY(pl_backup_confirm(folder, backup, confirmed));
    return move_durably(unfinished, backup);
}

/* ---- Grades ---------------------------------------------------------------------------------- */

/* A backup can take the place of an older one of its own grade, or of a lower one. */
enum grade {
    UNREADABLE = 0, /* or another team's; it is left to a person */
    LACKING,        /* it lacks items, or lacks vaults and has no index */
    UNCONFIRMED,    /* its rehearsal or upload has not succeeded */
    SUFFICIENT,     /* it lacks vaults but no item */
    GOOD,
};

/* Close a zeroed *set in any case. */
static enum grade open_graded(struct pl_backup_set *set, const struct folder *f, size_t at)
{
    struct pl_index_head head;
    char path[PL_HSM_PATH_SIZE];
    uint64_t vaults = 0;
    if (pl_backup_list_path(path, &f->list, at) != PL_OK || pl_backup_open(set, path) != PL_OK ||
        pl_index_peek(&head, set) != PL_OK)
        return UNREADABLE;
    const struct pl_api_roster *m = &set->roster->m;
    for (size_t i = 0; i < m->vaults.n; i++)
        vaults |= (uint64_t)pl_backup_has_vault(path, m->vaults.v[i].vault_id) << i;
    const bool all = vaults == pl_first_vaults(m->vaults.n);
    if (head.vaults & ~vaults)
        return UNREADABLE;
    if (head.incomplete || (!all && !head.vaults))
        return LACKING;
    return is_unconfirmed(f, name_of(f, at)) ? UNCONFIRMED : all ? GOOD : SUFFICIENT;
}

static pl_err describe(struct pl_good_backup *out, const struct pl_backup_set *set)
{
    const struct pl_api_roster *m = &set->roster->m;
    *out = (struct pl_good_backup){
        .date_s = set->m.date, .roster_serial = m->serial, .vaults = m->vaults.n};
    memcpy(out->path, set->path, sizeof(out->path));
    memcpy(out->team, set->m.team, sizeof(out->team));
    for (size_t i = 0; i < m->vaults.n; i++) {
        struct pl_backup_reader file PL_CLEANUP(pl_backup_reader_close) = {0};
        PL_TRY(pl_backup_reader_open(&file, set, m->vaults.v[i].vault_id));
        memcpy(out->vault[i].vault_id, m->vaults.v[i].vault_id, PL_ID_BYTES);
        out->vault[i].log_size = file.parts.m.log_size;
    }
    return PL_OK;
}

/* A backup that a wrong clock has dated ahead must not hide all later ones. */
static bool is_ahead(int64_t date_s, int64_t now_s) { return date_s > now_s + NAME_LEAD_S; }

pl_err pl_backup_newest(struct pl_good_backup *out, const char *folder)
{
    struct folder f PL_CLEANUP(folder_free) = {0};
    int64_t now_s;
    pl_hsm_enter();
    PL_REQUIRE(folder && *folder, CALL_ARGUMENT);
    PL_TRY(pl_clock_wall(&now_s));
    PL_TRY(read_folder(&f, folder));
    for (size_t i = 0; i < f.list.n; i++) {
        struct pl_backup_set set PL_CLEANUP(pl_backup_close) = {0};
        if (open_graded(&set, &f, i) == GOOD && !is_ahead(set.m.date, now_s) &&
            describe(out, &set) == PL_OK)
            return PL_OK;
        pl_hsm_enter();
    }
    *out = (struct pl_good_backup){0};
    return pl_hsm_explain(PL_FAIL(FILE_MISSING), "%s has no good backup", folder);
}

/* ---- Removing -------------------------------------------------------------------------------- */

struct pruning {
    struct folder folder;
    const struct pl_backup_order *order;
    const struct pl_roster *roster;
    size_t first;       /* the new backup; those before it have a wrong date, and stay */
    enum grade *grade;  /* of the backups that stay */
    unsigned good;      /* how many good ones have been seen */
    int64_t today, day; /* of the first and of the last of those */
};

static void pruning_free(struct pruning *p)
{
    folder_free(&p->folder);
    free(p->grade);
}

static bool is_intact(const char *path, const uint8_t *vault_id)
{
    struct pl_backup_set set PL_CLEANUP(pl_backup_close) = {0};
    struct pl_backup_event event;
    if (pl_backup_open(&set, path) != PL_OK)
        return false;
    pl_backup_check(&event, &set, vault_id);
    return !event.error;
}

/* The new backup has just been verified, but any other may have been damaged since. */
static bool is_superseded(const struct pruning *p, size_t at, const uint8_t *vault_id)
{
    char path[PL_HSM_PATH_SIZE];
    for (size_t i = p->first; i < at; i++)
        if (p->grade[i] >= p->grade[at] && pl_backup_list_path(path, &p->folder.list, i) == PL_OK &&
            pl_backup_has_vault(path, vault_id) && (i == p->first || is_intact(path, vault_id)))
            return true;
    return false;
}

static bool is_restored(const struct pl_roster *roster, const uint8_t *vault_id, int64_t date_s)
{
    for (size_t i = 0; i < roster->m.restored.n; i++) {
        const struct pl_api_team_restore *one = &roster->m.restored.v[i];
        if (one->date == date_s && pl_roster_succeeds(roster, vault_id, one->vault_id))
            return true;
    }
    return false;
}

/* Backups of successors must not displace the one that the custodians are about to restore. */
static bool is_last_of_a_vault(const struct pruning *p, size_t at, const struct pl_backup_set *set)
{
    const struct pl_api_roster *m = &set->roster->m;
    struct pl_backup_event event;
    for (size_t i = 0; i < m->vaults.n; i++) {
        const uint8_t *id = m->vaults.v[i].vault_id;
        if (!pl_backup_has_vault(set->path, id) || is_superseded(p, at, id))
            continue;
        if (p->grade[p->first] != GOOD)
            return true;
        pl_backup_check(&event, set, id);
        if (event.error || (event.keys > 0 && !is_restored(p->roster, id, event.date_s)))
            return true;
    }
    return false;
}

/* Counts a good backup, and returns whether the order keeps it. */
static bool count_good(struct pruning *p, int64_t date_s)
{
    const int64_t day = date_s / DAY_S;
    const bool ends_day = day != p->day;
    p->day = day;
    p->today = p->good++ ? p->today : day;
    return p->good <= (p->order->keep ? p->order->keep : KEEP) ||
           (ends_day && p->today - day < (int64_t)p->order->keep_days);
}

static bool stays(struct pruning *p, size_t at)
{
    struct pl_backup_set set PL_CLEANUP(pl_backup_close) = {0};
    const enum grade grade = open_graded(&set, &p->folder, at);
    if (grade == UNREADABLE || memcmp(set.m.team, p->roster->team, sizeof(set.m.team)) != 0)
        return true;
    p->grade[at] = grade;
    if (grade == GOOD && (count_good(p, set.m.date) || p->grade[p->first] != GOOD))
        return true;
    return at == p->first || is_last_of_a_vault(p, at, &set);
}

/* A backup loses its name first, so that an interruption leaves no partial one. */
pl_err pl_backup_prune(const struct pl_backup_order *order, const struct pl_roster *roster,
                       const char *backup)
{
    struct pruning p PL_CLEANUP(pruning_free) = {.order = order, .roster = roster};
    const struct pl_backup_list *list = &p.folder.list;
    char path[PL_HSM_PATH_SIZE], unfinished[PL_HSM_PATH_SIZE];
    PL_TRY(pl_hsm_join(unfinished, order->folder, PL_UNFINISHED));
    PL_TRY(read_folder(&p.folder, order->folder));
    p.grade = calloc(list->n + 1, sizeof(*p.grade));
    PL_REQUIRE(p.grade, NO_MEMORY);
    while (p.first < list->n && strcmp(name_of(&p.folder, p.first), strrchr(backup, '/') + 1) != 0)
        p.first++;
    for (size_t i = p.first; i < list->n; i++) {
        if (stays(&p, i))
            continue;
        p.grade[i] = UNREADABLE;
        PL_TRY(pl_backup_list_path(path, list, i));
        if (rename(path, unfinished) != 0)
            return pl_hsm_explain(pl_file_err(errno), "%s", path);
        PL_TRY(pl_backup_remove(unfinished));
    }
    pl_hsm_enter();
    return PL_OK;
}
