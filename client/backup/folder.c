/* A folder of backups: adding one, and telling which are good.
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
enum { OPEN_FOLDERS = 8, NAME_LEAD_S = 3600, NAMES_BYTES = 1 << 20 };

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

pl_err pl_backup_append_digest(struct pl_wr *file, struct pl_crypto *c)
{
    uint8_t digest[PL_SHA256_BYTES];
    PL_TRY(pl_sha256_one(c, digest, pl_wr_span(file)));
    pl_wr_bytes(file, PL_ARR(digest));
    return pl_wr_end(file);
}

pl_err pl_backup_remove_digest(struct pl_wr *file, struct pl_crypto *c)
{
    uint8_t digest[PL_SHA256_BYTES];
    PL_REQUIRE(file->n >= sizeof(digest), BACKUP_DAMAGED);
    file->n -= sizeof(digest);
    PL_TRY(pl_sha256_one(c, digest, pl_wr_span(file)));
    PL_REQUIRE(memcmp(digest, file->p + file->n, sizeof(digest)) == 0, BACKUP_DAMAGED);
    return PL_OK;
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

pl_err pl_backup_replace(const char *path, const char *temporary, struct pl_span bytes)
{
    PL_TRY(pl_backup_remove(temporary));
    PL_TRY(pl_backup_append(temporary, bytes, false));
    return move_durably(temporary, path);
}

/* ---- Adding ---------------------------------------------------------------------------------- */

void pl_backup_folder_free(struct pl_backup_folder *f)
{
    pl_backup_list_free(&f->list);
    pl_wr_free(&f->unconfirmed);
}

static pl_err unless_missing(pl_err e) { return pl_err_code(e) == PL_E_FILE_MISSING ? PL_OK : e; }

pl_err pl_backup_folder_read(struct pl_backup_folder *out, const char *folder)
{
    char path[PL_HSM_PATH_SIZE];
    out->unconfirmed = pl_wr_heap(NAMES_BYTES);
    PL_TRY(unless_missing(pl_backup_list(&out->list, folder)));
    pl_hsm_enter();
    PL_TRY(pl_hsm_join(path, folder, UNCONFIRMED_FILE));
    return pl_hsm_explain(unless_missing(pl_file_read(&out->unconfirmed, path, NAMES_BYTES)), "%s",
                          path);
}

static const char *name_of(const struct pl_backup_folder *f, size_t i)
{
    return f->list.entry ? f->list.entry[i]->d_name : "";
}

static bool is_unconfirmed(const struct pl_backup_folder *f, const char *name)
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
    struct pl_backup_folder f PL_CLEANUP(pl_backup_folder_free) = {0};
    struct pl_wr names PL_CLEANUP(pl_wr_free) = pl_wr_heap(NAMES_BYTES);
    const char *name = strrchr(backup, '/') + 1;
    char path[PL_HSM_PATH_SIZE], next[PL_HSM_PATH_SIZE];
    PL_TRY(pl_backup_folder_read(&f, folder));
    for (size_t i = 0; i < f.list.n; i++)
        if (is_unconfirmed(&f, name_of(&f, i)) && strcmp(name_of(&f, i), name) != 0)
            add_line(&names, name_of(&f, i));
    if (!confirmed)
        add_line(&names, name);
    PL_TRY(pl_wr_end(&names));
    PL_TRY(pl_hsm_join(path, folder, UNCONFIRMED_FILE));
    PL_TRY(pl_hsm_join(next, path, ".next"));
    if (names.n)
        return pl_backup_replace(path, next, pl_wr_span(&names));
    PL_TRY(pl_backup_remove(next));
    return pl_backup_remove(path);
}

/* For people and for older programs, a new name sorts after the others unless those are far ahead.
 */
pl_err pl_backup_name(char out[static PL_HSM_PATH_SIZE], const char *folder, int64_t date_s)
{
    struct pl_backup_folder f PL_CLEANUP(pl_backup_folder_free) = {0};
    char name[32];
    time_t s = date_s;
    struct tm tm = {0};
    PL_TRY(pl_backup_folder_read(&f, folder));
    for (size_t i = 0; i < f.list.n; i++) {
        const time_t named = strptime(name_of(&f, i), PL_BACKUP_NAME_FORMAT, &tm) ? timegm(&tm) : 0;
        s = named >= s && named < date_s + NAME_LEAD_S ? named + 1 : s;
    }
    for (*out = '\0'; !*out || pl_file_there(out); s++) {
        PL_REQUIRE(gmtime_r(&s, &tm) &&
                       strftime(name, sizeof(name), "/" PL_BACKUP_NAME_FORMAT, &tm),
                   CLOCK);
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

enum pl_backup_grade pl_backup_open_graded(struct pl_backup_set *set,
                                           const struct pl_backup_folder *f, size_t at)
{
    struct pl_index_head head;
    char path[PL_HSM_PATH_SIZE];
    uint64_t vaults = 0;
    if (pl_backup_list_path(path, &f->list, at) != PL_OK || pl_backup_open(set, path) != PL_OK ||
        pl_index_peek(&head, set) != PL_OK)
        return PL_GRADE_UNREADABLE;
    const struct pl_api_roster *m = &set->roster->m;
    for (size_t i = 0; i < m->vaults.n; i++)
        vaults |= (uint64_t)pl_backup_has_vault(path, m->vaults.v[i].vault_id) << i;
    const bool all = vaults == pl_first_vaults(m->vaults.n);
    if (head.vaults & ~vaults)
        return PL_GRADE_UNREADABLE;
    if (head.incomplete || (!all && !head.vaults))
        return PL_GRADE_LACKING;
    return is_unconfirmed(f, name_of(f, at)) ? PL_GRADE_UNCONFIRMED
           : all                             ? PL_GRADE_GOOD
                                             : PL_GRADE_SUFFICIENT;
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

pl_err pl_backup_newest(struct pl_good_backup *out, const char *folder)
{
    struct pl_backup_folder f PL_CLEANUP(pl_backup_folder_free) = {0};
    pl_hsm_enter();
    PL_REQUIRE(folder && *folder, CALL_ARGUMENT);
    PL_TRY(pl_backup_folder_read(&f, folder));
    for (size_t i = 0; i < f.list.n; i++) {
        struct pl_backup_set set PL_CLEANUP(pl_backup_close) = {0};
        if (pl_backup_open_graded(&set, &f, i) == PL_GRADE_GOOD && describe(out, &set) == PL_OK)
            return PL_OK;
        pl_hsm_enter();
    }
    *out = (struct pl_good_backup){0};
    return pl_hsm_explain(PL_FAIL(FILE_MISSING), "%s has no good backup", folder);
}
