/* The order of backups. Their names and dates come from clocks, which may have been wrong, so only
 * what the vaults have signed decides: the sizes of their logs, and the serials of their rosters.
 * The names order only those backups that this leaves undecided, such as unreadable ones. */
#include "client/backup/backup.h"
#include "client/team/state.h"
#include "private/restoring.h"

#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>

/* What a backup's intact files say. */
struct stamp {
    char path[PL_HSM_PATH_SIZE];
    size_t files;
    struct file_stamp {
        uint8_t team[32], vault_id[PL_ID_BYTES];
        uint64_t log_size, serial;
    } file[PL_VAULTS_MAX];
};

static void add_file(struct stamp *s, const struct pl_backup_set *set, const char *name)
{
    struct pl_backup_reader r PL_CLEANUP(pl_backup_reader_close) = {0};
    struct file_stamp *f = &s->file[s->files];
    const struct pl_api_root_parts *m = &r.parts.m;
    if (pl_unhex(f->vault_id, PL_ID_BYTES, pl_span(name, strcspn(name, "."))) != PL_OK ||
        pl_backup_reader_open_any(&r, set, f->vault_id) != PL_OK)
        return;
    memcpy(f->team, m->team, sizeof(f->team));
    f->log_size = m->log_size;
    f->serial = m->serial;
    s->files++;
}

/* It verifies no roster, which would take long for a whole folder of backups. */
static void read_stamp(struct stamp *s)
{
    struct pl_backup_set set PL_CLEANUP(pl_backup_close) = {0};
    DIR *d PL_CLEANUP(pl_dir_cleanup) = opendir(s->path);
    memcpy(set.path, s->path, sizeof(set.path));
    if (!d || pl_crypto_new(&set.crypto) != PL_OK)
        return;
    for (const struct dirent *one; s->files < PL_VAULTS_MAX && (one = readdir(d));)
        if (fnmatch("*.backup", one->d_name, 0) == 0)
            add_file(s, &set, one->d_name);
}

enum order { EARLIER = -1, UNDECIDED, LATER };

static enum order order_of(uint64_t a, uint64_t b)
{
    if (a == b)
        return UNDECIDED;
    return a > b ? LATER : EARLIER;
}

/* One vault may be faulty, so it decides only if it is alone in both backups. */
static enum order by_logs(const struct stamp *a, const struct stamp *b)
{
    uint64_t later = 0, earlier = 0;
    for (const struct file_stamp *x = a->file; x < a->file + a->files; x++)
        for (const struct file_stamp *y = b->file; y < b->file + b->files; y++) {
            const bool is_same = memcmp(x->vault_id, y->vault_id, PL_ID_BYTES) == 0 &&
                                 memcmp(x->team, y->team, sizeof(x->team)) == 0;
            later += is_same && x->log_size > y->log_size;
            earlier += is_same && x->log_size < y->log_size;
        }
    const uint64_t least = a->files == 1 && b->files == 1 ? 1 : 2;
    return later >= least || earlier >= least ? order_of(later, earlier) : UNDECIDED;
}

/* The highest serial that half of the files have. */
static uint64_t serial_of(const struct stamp *s)
{
    uint64_t serial = 0;
    for (const struct file_stamp *f = s->file; f < s->file + s->files; f++) {
        size_t have = 0;
        for (const struct file_stamp *other = s->file; other < s->file + s->files; other++)
            have += other->serial >= f->serial;
        if (2 * have > s->files && f->serial > serial)
            serial = f->serial;
    }
    return serial;
}

/* A restore may have undone a change of the team, whose serial then says nothing. */
static bool follows_in_history(const struct stamp *a, const struct stamp *b)
{
    struct pl_backup_set x PL_CLEANUP(pl_backup_close) = {0};
    struct pl_backup_set y PL_CLEANUP(pl_backup_close) = {0};
    return pl_backup_open(&x, a->path) == PL_OK && pl_backup_open(&y, b->path) == PL_OK &&
           memcmp(x.m.team, y.m.team, sizeof(x.m.team)) == 0 &&
           x.roster->m.serial > y.roster->m.serial &&
           pl_chains_agree(&x.list->chain, &y.list->chain) == PL_OK;
}

static enum order compare(const struct stamp *a, const struct stamp *b)
{
    const enum order by_size = by_logs(a, b);
    if (by_size != UNDECIDED || !a->files || !b->files)
        return by_size;
    const enum order by_serial = order_of(serial_of(a), serial_of(b));
    return by_serial == LATER && !follows_in_history(a, b) ? UNDECIDED : by_serial;
}

/* The position among the first `i` backups at which backup `i` belongs. */
static size_t find_place(struct stamp *const *sorted, size_t i)
{
    size_t place = i;
    for (size_t before = i; before-- > 0;) {
        const enum order order = compare(sorted[i], sorted[before]);
        if (order == EARLIER)
            break;
        if (order == LATER)
            place = before;
    }
    return place;
}

pl_err pl_backup_list_sort(struct pl_backup_list *list)
{
    struct stamp *stamp PL_CLEANUP(pl_heap_cleanup) = calloc(list->n, sizeof(*stamp));
    struct stamp **sorted PL_CLEANUP(pl_heap_cleanup) =
        (struct stamp **)calloc(list->n, sizeof(struct stamp *));
    PL_REQUIRE(stamp && sorted, NO_MEMORY);
    for (size_t i = 0; list->n > 1 && i < list->n; i++) {
        struct dirent *entry = list->entry[i];
        sorted[i] = &stamp[i];
        PL_TRY(pl_backup_list_path(stamp[i].path, list, i));
        read_stamp(&stamp[i]);
        size_t at = i;
        for (const size_t place = find_place(sorted, i); at > place; at--) {
            sorted[at] = sorted[at - 1];
            list->entry[at] = list->entry[at - 1];
        }
        sorted[at] = &stamp[i];
        list->entry[at] = entry;
    }
    pl_hsm_enter();
    return PL_OK;
}

bool pl_backup_is_later(const char *backup, const char *than)
{
    struct stamp *s PL_CLEANUP(pl_heap_cleanup) = calloc(2, sizeof(*s));
    if (!s)
        return false;
    (void)snprintf(s[0].path, sizeof(s->path), "%s", backup);
    (void)snprintf(s[1].path, sizeof(s->path), "%s", than);
    read_stamp(&s[0]);
    read_stamp(&s[1]);
    const bool is_later = compare(&s[0], &s[1]) == LATER;
    pl_hsm_enter();
    return is_later;
}
