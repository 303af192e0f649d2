/* pleiad vault backup: a copy of the directory of a vault that may be running.
 *
 * Its files only grow or are replaced whole. A log is copied from its end to its beginning:
 * whatever is written meanwhile lies behind what was read already, so the copy ends where some
 * write of the vault ended, or in the middle of one, as after a power cut. Logs come after the
 * snapshots, which so are never ahead of them. The sealed root is written last: without it a copy
 * is none. The vault soon replaces its newest files, so those are opened before anything is copied.
 */
#include "tools/config.h"
#include "platform/platform.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define ROOT "root.sealed"
enum { BLOCK = 4096, NAMES_MAX = 1 << 21, ROOT_MAX = 4096, TRIES = 10, HELD = 256 };
enum { SNAPSHOTS = 2 };

struct copying {
    struct tool *t;
    const char *from, *to;
    int in, out; /* the folders */
    char **name;
    size_t names;
    int snapshot[SNAPSHOTS], held[HELD]; /* and the last files from the end; -1: not open */
    uint64_t bytes;
    char at[PATH_MAX]; /* what an error is about */
};

static pl_err fail(struct copying *k, const char *folder, const char *name)
{
    const int error = errno;
    snprintf(k->at, sizeof(k->at), "%s/%s", folder, name);
    return pl_file_err(error);
}

/* 0: what needs no copying; the order in which the others are copied. */
static int rank(const char *name)
{
    static const char *const kinds[] = {"snapshot.", "tree.", "log."};
    for (int i = 0; i < 3; i++)
        if (strncmp(name, kinds[i], strlen(kinds[i])) == 0 && !strstr(name, ".new"))
            return i + 1;
    return 0;
}

static int in_order(const void *a, const void *b)
{
    const char *x = *(char *const *)a, *y = *(char *const *)b;
    return rank(x) != rank(y) ? rank(x) - rank(y) : strcmp(x, y);
}

static void release_files(struct copying *k)
{
    for (size_t i = 0; i < HELD; i++)
        if (k->held[i] >= 0)
            close(k->held[i]);
    for (size_t i = 0; i < SNAPSHOTS; i++)
        if (k->snapshot[i] >= 0)
            close(k->snapshot[i]);
}

static void forget(struct copying *k)
{
    for (size_t i = 0; i < k->names; i++)
        free(k->name[i]);
    free(k->name);
    k->name = NULL;
    k->names = 0;
}

static pl_err list(struct copying *k)
{
    const struct dirent *e;
    k->name = calloc(NAMES_MAX, sizeof(*k->name));
    DIR *d = k->name ? opendir(k->from) : NULL;
    if (!d)
        return k->name ? fail(k, k->from, "") : PL_FAIL(NO_MEMORY);
    while (k->names < NAMES_MAX && (e = readdir(d)))
        if (rank(e->d_name) && !(k->name[k->names++] = strdup(e->d_name)))
            break;
    const bool whole = k->names < NAMES_MAX && (k->names == 0 || k->name[k->names - 1]);
    closedir(d);
    PL_REQUIRE(whole, NO_MEMORY);
    qsort(k->name, k->names, sizeof(*k->name), in_order);
    return PL_OK;
}

/* The number that are left out. A start needs only the newest, but once the beginning of the log is
 * archived, nothing but the one before can stand in for it if it is damaged. */
static size_t old_snapshots(const struct copying *k)
{
    size_t n = 0;
    while (n + SNAPSHOTS < k->names && rank(k->name[n + SNAPSHOTS]) == 1)
        n++;
    return n;
}

static int open_file(struct copying *k, const char *name)
{
    struct stat s;
    const int fd = openat(k->in, name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    if (fd < 0 || (fstat(fd, &s) == 0 && S_ISREG(s.st_mode)))
        return fd;
    close(fd);
    errno = EISDIR;
    return -1;
}

static bool blank(const uint8_t *p, size_t n)
{
    return n == 0 || (p[0] == 0 && memcmp(p, p + 1, n - 1) == 0);
}

/* Room that the vault made ahead stays a hole. */
static pl_err copy_blocks(struct copying *k, const char *name, int in, int out)
{
    uint8_t block[BLOCK];
    struct stat s;
    if (fstat(in, &s) != 0)
        return fail(k, k->from, name);
    if (ftruncate(out, s.st_size) != 0)
        return fail(k, k->to, name);
    for (off_t at = (s.st_size + BLOCK - 1) / BLOCK * BLOCK; at > 0;) {
        at -= BLOCK;
        const ssize_t n = pread(in, block, sizeof(block), at);
        if (n < 0)
            return fail(k, k->from, name);
        if (!blank(block, (size_t)n) && pwrite(out, block, (size_t)n, at) != n)
            return fail(k, k->to, name);
    }
    k->bytes += (uint64_t)s.st_size;
    tool_progress(k->t, "copying", k->bytes >> 20, 0);
    return fsync(out) == 0 ? PL_OK : fail(k, k->to, name);
}

/* A listing can miss a file that is renamed meanwhile, so a second one has to agree with it. */
static pl_err hold_newest(struct copying *k)
{
    struct copying again = {.from = k->from};
    const size_t first = old_snapshots(k);
    for (size_t i = 0; i < SNAPSHOTS && first + i < k->names; i++)
        k->snapshot[i] = open_file(k, k->name[first + i]);
    for (size_t i = 0; i < HELD && first + SNAPSHOTS + i < k->names; i++)
        k->held[i] = open_file(k, k->name[k->names - 1 - i]);
    bool same = list(&again) == PL_OK && again.names == k->names;
    for (size_t i = 0; same && i < k->names; i++)
        same = strcmp(again.name[i], k->name[i]) == 0;
    forget(&again);
    PL_REQUIRE(same, BACKUP_CHANGED);
    return PL_OK;
}

static pl_err copy(struct copying *k, size_t i)
{
    const char *name = k->name[i];
    const size_t from_start = i - old_snapshots(k), from_end = k->names - 1 - i;
    const int last = from_end < HELD ? k->held[from_end] : -1;
    const int held = from_start < SNAPSHOTS ? k->snapshot[from_start] : last;
    const int in = held >= 0 ? held : open_file(k, name);
    if (in < 0)
        return fail(k, k->from, name);
    const int out = openat(k->out, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    pl_err e = out < 0 ? fail(k, k->to, name) : copy_blocks(k, name, in, out);
    if (held < 0)
        close(in);
    if (out >= 0)
        close(out);
    return e;
}

static pl_err read_root(struct copying *k, struct pl_wr *w)
{
    size_t n = 0;
    uint8_t *room = pl_wr_take(w, ROOT_MAX);
    PL_REQUIRE(room, NO_MEMORY);
    const int fd = open_file(k, ROOT);
    if (fd < 0)
        return fail(k, k->from, ROOT);
    snprintf(k->at, sizeof(k->at), "%s/" ROOT, k->from);
    pl_err e = pl_fd_read(fd, room, ROOT_MAX, &n);
    close(fd);
    w->n = n;
    return e;
}

static void remove_all(struct copying *k)
{
    for (size_t i = 0; i < k->names; i++)
        unlinkat(k->out, k->name[i], 0);
}

/* BACKUP_CHANGED when the vault replaced the root or took away what was to be copied. */
static pl_err copy_all(struct copying *k)
{
    struct pl_wr before PL_CLEANUP(pl_wr_free) = pl_wr_heap(ROOT_MAX);
    struct pl_wr after PL_CLEANUP(pl_wr_free) = pl_wr_heap(ROOT_MAX);
    char root[PATH_MAX];
    PL_TRY(read_root(k, &before));
    PL_TRY(list(k));
    PL_TRY(hold_newest(k));
    for (size_t i = old_snapshots(k); i < k->names; i++) {
        pl_err e = copy(k, i);
        if (e != PL_OK)
            return pl_err_code(e) == PL_E_FILE_MISSING ? PL_FAIL(BACKUP_CHANGED) : e;
    }
    PL_TRY(read_root(k, &after));
    PL_REQUIRE(pl_span_eq(pl_wr_span(&before), pl_wr_span(&after)), BACKUP_CHANGED);
    snprintf(root, sizeof(root), "%s/" ROOT, k->to);
    return pl_file_write(root, pl_wr_span(&before), 0600, PL_FILE_NEW);
}

static pl_err try_again(struct copying *k)
{
    pl_err e = PL_OK;
    for (int i = 0; i < TRIES; i++) {
        k->snapshot[0] = k->snapshot[1] = -1;
        for (size_t held = 0; held < HELD; held++)
            k->held[held] = -1;
        e = copy_all(k);
        release_files(k);
        if (e != PL_OK)
            remove_all(k);
        forget(k);
        if (pl_err_code(e) != PL_E_BACKUP_CHANGED)
            break;
    }
    return e;
}

int tool_vault_backup(struct tool *t)
{
    struct copying k = {.t = t, .from = t->args[0], .to = t->args[1]};
    k.in = open(k.from, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (k.in < 0)
        return tool_fail(t, k.from, pl_file_err(errno));
    if (mkdir(k.to, 0700) != 0) {
        pl_err e = pl_file_err(errno);
        close(k.in);
        return tool_fail(t, k.to, e);
    }
    k.out = open(k.to, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    pl_err e = k.out < 0 ? fail(&k, k.to, "") : try_again(&k);
    tool_progress_end(t);
    if (e != PL_OK)
        rmdir(k.to);
    close(k.in);
    if (k.out >= 0)
        close(k.out);
    return e == PL_OK ? TOOL_DONE : tool_fail(t, k.at, e);
}
