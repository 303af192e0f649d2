#include "platform/short_path.h"

#include "platform/platform.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define STEM "/.pleiad-"
#define NAME "to"

enum {
    RANDOM_BYTES = 6,
    DIGITS = 2 * RANDOM_BYTES,
    PARENT_MAX = PL_SHORT_PATH_MAX - (sizeof(STEM "/" NAME) - 1 + DIGITS),
    RECORD_SIZE = PL_SHORT_PATH_MAX + PATH_MAX + 2,
};

/* Whether only this user can make or replace a folder there, and the link's users can enter it. */
static bool is_safe_parent(const char *path, bool shared)
{
    struct stat st;
    return path && *path == '/' && strlen(path) <= PARENT_MAX && !strchr(path, '\n') &&
           stat(path, &st) == 0 && S_ISDIR(st.st_mode) && st.st_uid == geteuid() &&
           !(st.st_mode & (S_IWGRP | S_IWOTH)) && (!shared || st.st_mode & S_IXOTH) &&
           access(path, W_OK) == 0;
}

static pl_err choose_parent(char out[static PARENT_MAX + 1], bool shared)
{
    char runtime[32];
    (void)snprintf(runtime, sizeof(runtime), "/run/user/%u", (unsigned)geteuid());
    const char *const parents[] = {"/run", secure_getenv("HOME"), runtime};
    for (size_t i = 0; i < sizeof(parents) / sizeof(*parents); i++)
        if (is_safe_parent(parents[i], shared)) {
            (void)snprintf(out, PARENT_MAX + 1, "%s", parents[i]);
            return PL_OK;
        }
    return PL_FAIL(SHORT_PATH);
}

static void folder_of(char out[static PL_SHORT_PATH_MAX + 1], const struct pl_short_path *s)
{
    (void)snprintf(out, PL_SHORT_PATH_MAX + 1, "%.*s", (int)(strlen(s->link) - strlen("/" NAME)),
                   s->link);
}

/* Opens the link's folder. Refuses a symbolic link, and a folder that another user can change. */
static pl_err open_own(int *out, const char *folder)
{
    struct stat st;
    *out = open(folder, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    PL_REQUIRE(*out >= 0 && fstat(*out, &st) == 0, FILE_EXISTS);
    PL_REQUIRE(st.st_uid == geteuid() && !(st.st_mode & (S_IWGRP | S_IWOTH)), FILE_EXISTS);
    return PL_OK;
}

static bool leads_to_deep(int folder, const struct pl_short_path *s)
{
    char target[PATH_MAX];
    const ssize_t n = readlinkat(folder, NAME, target, sizeof(target));
    return n > 0 && pl_span_is(pl_span(target, (size_t)n), s->deep);
}

pl_err pl_short_path_restore(const struct pl_short_path *s)
{
    char path[PL_SHORT_PATH_MAX + 1];
    int folder PL_CLEANUP(pl_fd_cleanup) = -1;
    folder_of(path, s);
    if (mkdir(path, 0700) != 0 && errno != EEXIST)
        return pl_file_err(errno);
    PL_TRY(open_own(&folder, path));
    if (fchmod(folder, s->shared ? 0711 : 0700) != 0)
        return pl_file_err(errno);
    if (!leads_to_deep(folder, s) && symlinkat(s->deep, folder, NAME) != 0)
        return pl_file_err(errno);
    return PL_OK;
}

static bool is_link_path(const struct pl_short_path *s)
{
    char parent[PL_SHORT_PATH_MAX + 1];
    const size_t n = strlen(s->link), tail = PL_SHORT_PATH_MAX - PARENT_MAX;
    if (n <= tail)
        return false;
    const char *digits = s->link + n - tail + strlen(STEM);
    (void)snprintf(parent, sizeof(parent), "%.*s", (int)(n - tail), s->link);
    return strncmp(s->link + n - tail, STEM, strlen(STEM)) == 0 &&
           strspn(digits, "0123456789abcdef") == DIGITS && strcmp(digits + DIGITS, "/" NAME) == 0 &&
           is_safe_parent(parent, s->shared);
}

/* A record has two lines: the link, and the folder that it was made for. */
static struct pl_span format_record(char out[static RECORD_SIZE], const struct pl_short_path *s)
{
    (void)snprintf(out, RECORD_SIZE, "%s\n%s\n", s->link, s->deep);
    return pl_span_str(out);
}

/* Sets s->link, and returns whether the record is one of this folder. */
static bool read_record(struct pl_short_path *s, const char *path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(RECORD_SIZE);
    char expected[RECORD_SIZE];
    if (pl_file_read(&text, path, RECORD_SIZE) != PL_OK || text.n == 0)
        return false;
    const uint8_t *end = memchr(text.p, '\n', text.n);
    (void)snprintf(s->link, sizeof(s->link), "%.*s", end ? (int)(end - text.p) : 0,
                   (const char *)text.p);
    return is_link_path(s) && pl_span_eq(pl_wr_span(&text), format_record(expected, s));
}

/* The record comes first, so that a crash leaves no link that the next process does not find. */
static pl_err make_new(struct pl_short_path *s, const char *record)
{
    uint8_t random[RANDOM_BYTES];
    char parent[PARENT_MAX + 1], hex[DIGITS + 1], text[RECORD_SIZE];
    PL_TRY(choose_parent(parent, s->shared));
    PL_TRY(pl_entropy(random, sizeof(random)));
    pl_hex(hex, PL_ARR(random));
    (void)snprintf(s->link, sizeof(s->link), "%s" STEM "%s/" NAME, parent, hex);
    PL_TRY(pl_file_write(record, format_record(text, s), 0600, PL_FILE_REPLACE));
    return pl_short_path_restore(s);
}

pl_err pl_short_path_open(struct pl_short_path *s)
{
    char record[PATH_MAX];
    *s->link = '\0';
    const int n = snprintf(record, sizeof(record), "%s/" PL_SHORT_PATH_RECORD, s->deep);
    PL_REQUIRE(n > 0 && n < PATH_MAX, FILE_KIND);
    if (read_record(s, record) && pl_short_path_restore(s) == PL_OK)
        return PL_OK;
    const pl_err e = make_new(s, record);
    if (e != PL_OK)
        *s->link = '\0';
    return e;
}

void pl_short_path_close(struct pl_short_path *s)
{
    char path[PL_SHORT_PATH_MAX + 1];
    int folder PL_CLEANUP(pl_fd_cleanup) = -1;
    if (!*s->link)
        return;
    folder_of(path, s);
    if (open_own(&folder, path) == PL_OK) {
        (void)unlinkat(folder, NAME, 0);
        (void)rmdir(path);
    }
    *s->link = '\0';
}
