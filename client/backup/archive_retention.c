/* Removing the old files of an audit archive, by the same clock as old backups. */
#include "client/admin/archive.h"
#include "client/backup/backup.h"
#include "client/vault_list/team.h"
#include "platform/stamp.h"

#include <errno.h>

enum { DAY_S = 24 * 3600 };

struct pruning {
    const struct pl_hsm *hsm;
    const char *archive;
    int64_t now_s, before_s; /* a file has expired if it ends before the second */
    size_t removed;
};

/* Counts the oldest files up to the last expired one, whose head it returns. A file from the future
 * was dated by a wrong clock, and goes when a later one does. The date in a head may come from a
 * vault's host, so the file must also have been written that long ago. */
static pl_err find_expired(size_t *out_n, struct pl_archive_segment_head *out_newest,
                           const struct pruning *p, const struct pl_archive_segments *all)
{
    *out_n = 0;
    for (size_t i = 0; i < all->n; i++) {
        struct pl_archive_segment s PL_CLEANUP(pl_archive_segment_free) = {0};
        const pl_err e = pl_archive_head_read(&s, all, i, p->hsm);
        if (e != PL_OK)
            return pl_hsm_explain(e, "the age of %s is unknown; move it away", s.path);
        if (s.head.until_s > p->now_s + DAY_S)
            continue;
        if (s.head.until_s >= p->before_s || !pl_file_written_before(s.path, p->before_s))
            break;
        *out_n = i + 1;
        *out_newest = s.head;
    }
    return PL_OK;
}

/* The note is durable before a file goes. It never moves back, since somebody may have returned
 * older files. */
static pl_err prune_vault(struct pruning *p, const uint8_t vault_id[static PL_ID_BYTES])
{
    struct pl_archive_segments all PL_CLEANUP(pl_archive_segments_free) = {0};
    struct pl_archive_segment note PL_CLEANUP(pl_archive_segment_free) = {0};
    struct pl_archive_segment_head newest = {0};
    size_t n;
    PL_TRY(pl_archive_segments_list(&all, p->archive, vault_id));
    PL_TRY(find_expired(&n, &newest, p, &all));
    if (n == 0)
        return PL_OK;
    if (pl_archive_removed_read(&note, &all, p->hsm) != PL_OK || note.head.next <= newest.next)
        PL_TRY(pl_archive_removed_write(&all, newest));
    PL_TRY(pl_archive_segments_remove(&all, n));
    p->removed += n;
    return PL_OK;
}

pl_err pl_archive_prune(size_t *out_files, struct pl_hsm *hsm, const char *archive, unsigned days)
{
    struct pruning p = {.hsm = hsm, .archive = archive};
    uint8_t id[PL_ID_BYTES];
    pl_err e = PL_OK;
    *out_files = 0;
    PL_TRY(pl_archive_check_caller(hsm));
    PL_TRY(pl_backup_agreed_time(&p.now_s, hsm, pl_anchor_roster(hsm->anchor)));
    p.before_s = p.now_s - (int64_t)days * DAY_S;
    pl_hsm_enter();
    DIR *folder PL_CLEANUP(pl_dir_cleanup) = opendir(archive);
    if (!folder)
        return errno == ENOENT ? PL_OK : pl_hsm_explain(pl_file_err(errno), "%s", archive);
    for (struct dirent *one; (one = readdir(folder));) {
        if (pl_unhex(id, sizeof(id), pl_span_str(one->d_name)) != PL_OK)
            continue;
        const pl_err why = prune_vault(&p, id); /* a damaged file does not hold up other vaults */
        if (why != PL_OK)
            e = why;
    }
    *out_files = p.removed;
    return e;
}
