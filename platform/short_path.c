#include "platform/short_path.h"

#include "platform/platform.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* TMPDIR does not apply, because it may be deep too. */
#define PREFIX "/tmp/pleiad-"

enum {
    RANDOM_BYTES = 8,
    DIGITS = 2 * RANDOM_BYTES,
    FOLDER_LENGTH = sizeof(PREFIX) - 1 + DIGITS,
    LINK_LENGTH = FOLDER_LENGTH + 1 + DIGITS,
    RECORD_SIZE = LINK_LENGTH + PATH_MAX + 2,
};
static_assert(sizeof((struct pl_short_path){}.link) == LINK_LENGTH + 1);

static void folder_of(char out[static FOLDER_LENGTH + 1], const struct pl_short_path *s)
{
    memcpy(out, s->link, FOLDER_LENGTH);
    out[FOLDER_LENGTH] = '\0';
}

static const char *name_of(const struct pl_short_path *s) { return s->link + FOLDER_LENGTH + 1; }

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
    const ssize_t n = readlinkat(folder, name_of(s), target, sizeof(target));
    return n > 0 && pl_span_is(pl_span(target, (size_t)n), s->deep);
}

pl_err pl_short_path_restore(const struct pl_short_path *s)
{
    char path[FOLDER_LENGTH + 1];
    int folder PL_CLEANUP(pl_fd_cleanup) = -1;
    folder_of(path, s);
    if (mkdir(path, 0700) != 0 && errno != EEXIST)
        return pl_file_err(errno);
    PL_TRY(open_own(&folder, path));
    if (fchmod(folder, s->shared ? 0711 : 0700) != 0)
        return pl_file_err(errno);
    if (!leads_to_deep(folder, s) && symlinkat(s->deep, folder, name_of(s)) != 0)
        return pl_file_err(errno);
    return PL_OK;
}

static bool is_link_path(const char *text)
{
    static const char digits[] = "0123456789abcdef";
    return strncmp(text, PREFIX, sizeof(PREFIX) - 1) == 0 &&
           strspn(text + sizeof(PREFIX) - 1, digits) == DIGITS && text[FOLDER_LENGTH] == '/' &&
           strspn(text + FOLDER_LENGTH + 1, digits) == DIGITS;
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
    if (pl_file_read(&text, path, RECORD_SIZE) != PL_OK || text.n < LINK_LENGTH)
        return false;
    memcpy(s->link, text.p, LINK_LENGTH);
    s->link[LINK_LENGTH] = '\0';
    return is_link_path(s->link) && pl_span_eq(pl_wr_span(&text), format_record(expected, s));
}

/* The record comes first, so that a crash leaves no link that the next process does not find. */
static pl_err make_new(struct pl_short_path *s, const char *record)
{
    uint8_t random[2 * RANDOM_BYTES];
    char hex[2 * DIGITS + 1], text[RECORD_SIZE];
    PL_TRY(pl_entropy(random, sizeof(random)));
    pl_hex(hex, PL_ARR(random));
    (void)snprintf(s->link, sizeof(s->link), PREFIX "%.*s/%.*s", DIGITS, hex, DIGITS, hex + DIGITS);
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
    char path[FOLDER_LENGTH + 1];
    int folder PL_CLEANUP(pl_fd_cleanup) = -1;
    if (!*s->link)
        return;
    folder_of(path, s);
    if (open_own(&folder, path) == PL_OK) {
        (void)unlinkat(folder, name_of(s), 0);
        (void)rmdir(path);
    }
    *s->link = '\0';
}
