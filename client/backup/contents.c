/* A backup's file `contents`. It names the files that no vault has signed, so that anybody notices
 * if a copy of the backup lacks one:
 *
 *     "pleiad-backup-contents-1\n", for each file {u8 enum place, vec its name}, 32 the SHA-256 of
 *     all that */
#include "client/backup/contents.h"
#include "client/backup/replaced.h"
#include "policy/team/annex.h"

#include <string.h>

#define MAGIC "pleiad-backup-contents-1\n"
#define NAME  "/contents"
enum { CONTENTS_BYTES = 4 << 20, NAME_BYTES = 32 };

enum place : uint8_t {
    IN_BACKUP = 1,
    /* The others are files of `replaced`, which is beside the backups. An uploaded backup lists
     * only those that it has taken along. */
    ENCLOSED,
    BESIDE,
};

static void add(struct pl_wr *w, enum place place, const char *name)
{
    pl_wr_u8(w, place);
    pl_wr_vec(w, pl_span(name, strlen(name) + 1));
}

struct listing {
    struct pl_wr text;
    const char *backup;
    bool is_uploaded;
};

static void add_replaced(void *arg, const char *name)
{
    struct listing *l = arg;
    if (!l->is_uploaded)
        add(&l->text, BESIDE, name);
    else if (pl_replaced_has(l->backup, name))
        add(&l->text, ENCLOSED, name);
}

static void listing_free(struct listing *l) { pl_wr_free(&l->text); }

pl_err pl_backup_contents_write(const struct pl_backup_draft *d,
                                const struct pl_backup_order *order)
{
    static const char *const optional[] = {PL_INDEX_FILE, PL_LEDGER_FILE, PL_SECRETS_FILE,
                                           PL_POSITIONS_FILE};
    struct listing l PL_CLEANUP(listing_free) = {pl_wr_heap(CONTENTS_BYTES), d->path,
                                                 order->stored != NULL};
    char path[PL_HSM_PATH_SIZE];
    pl_wr_str(&l.text, MAGIC);
    for (size_t i = 0; i < sizeof(optional) / sizeof(*optional); i++)
        if (pl_hsm_has_file(d->path, optional[i]))
            add(&l.text, IN_BACKUP, optional[i]);
    pl_replaced_each_name(order->folder, add_replaced, &l);
    PL_TRY(pl_backup_append_digest(&l.text, d->crypto));
    PL_TRY(pl_hsm_join(path, d->path, NAME));
    return pl_backup_append(path, pl_wr_span(&l.text), false);
}

/* *out has the entries, and is empty if the backup has no such file. */
static pl_err read_entries(struct pl_rd *out, struct pl_wr *file, const struct pl_backup_set *set)
{
    char path[PL_HSM_PATH_SIZE];
    *out = pl_rd(PL_LIT(""));
    PL_TRY(pl_hsm_join(path, set->path, NAME));
    if (!pl_file_there(path)) {
        PL_REQUIRE(!pl_roster_is_upgraded(set->roster), BACKUP_PARTIAL);
        return PL_OK;
    }
    PL_TRY(pl_file_read(file, path, CONTENTS_BYTES));
    PL_TRY(pl_backup_remove_digest(file, set->crypto));
    *out = pl_rd(pl_wr_span(file));
    PL_REQUIRE(pl_span_is(pl_rd_bytes(out, strlen(MAGIC)), MAGIC), BACKUP_DAMAGED);
    return PL_OK;
}

static bool is_missing(enum place place, const char *name, const struct pl_backup_set *set,
                       bool with_folder)
{
    char above[PL_HSM_PATH_SIZE];
    if (place == IN_BACKUP)
        return !pl_hsm_has_file(set->path, name);
    if ((place == BESIDE && !with_folder) || pl_replaced_may_have_expired(name))
        return false;
    return pl_hsm_join(above, set->path, "/..") == PL_OK && !pl_replaced_has(set->path, name) &&
           !pl_replaced_has(above, name);
}

pl_err pl_backup_contents_check(const struct pl_backup_set *set, bool with_folder)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = pl_wr_heap(CONTENTS_BYTES);
    struct pl_rd r;
    PL_TRY(pl_hsm_explain(read_entries(&r, &file, set), "%s" NAME, set->path));
    while (pl_rd_left(&r)) {
        const enum place place = pl_rd_u8(&r);
        const struct pl_span name = pl_rd_vec(&r, NAME_BYTES);
        if (r.bad || !name.n || name.p[name.n - 1] != '\0')
            return pl_hsm_explain(PL_FAIL(BACKUP_DAMAGED), "%s" NAME, set->path);
        if (is_missing(place, (const char *)name.p, set, with_folder))
            return pl_hsm_explain(PL_FAIL(BACKUP_PARTIAL), "%s lacks the file %s%s", set->path,
                                  place == IN_BACKUP ? "" : "replaced/",
                                  (const char *)name.p + (place == IN_BACKUP));
    }
    return PL_OK;
}
