#include "tools/cli/gnupg_home.h"

#include "platform/platform.h"
#include "platform/unix.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#define KEPT   "pleiad-keeps-sockets"
#define SUFFIX ".socket"

enum {
    /* libassuan takes one byte less than the kernel does. */
    HOME_MAX = PL_UNIX_PATH_MAX - 1 - (sizeof("/S.gpg-agent.browser") - 1),
    NAME_SIZE = 32,
    STOP_MS = 5000,
};

static const struct gnupg_socket {
    const char *name;
    const char *stop; /* the command that ends its daemon, or NULL if gpg-agent's end does */
} sockets[] = {
    {"S.gpg-agent", "KILLAGENT\n"}, {"S.gpg-agent.browser", NULL}, {"S.gpg-agent.extra", NULL},
    {"S.gpg-agent.ssh", NULL},      {"S.scdaemon", NULL},          {"S.keyboxd", "KILLKEYBOXD\n"},
};

enum { SOCKETS = sizeof(sockets) / sizeof(*sockets) };

static bool has_file(const struct tool_gnupg_home *h, const char *name)
{
    return faccessat(h->folder, name, F_OK, AT_SYMLINK_NOFOLLOW) == 0;
}

static bool lock(int fd, int how) { return TEMP_FAILURE_RETRY(flock(fd, how)) == 0; }

static bool connect_to(int *fd, const struct tool_gnupg_home *h, const char *name)
{
    char path[PL_UNIX_PATH_MAX + 1];
    pl_unix_path_in(path, h->folder, name);
    *fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    return *fd >= 0 && pl_unix_connect(*fd, path) == 0;
}

/* Returns whether the home has a redirection or link of the user's own, or an agent that they
 * started through a shorter name of the home. */
static bool has_own_agent(const struct tool_gnupg_home *h)
{
    int fd PL_CLEANUP(pl_fd_cleanup) = -1;
    struct stat st;
    if (fstatat(h->folder, sockets[0].name, &st, AT_SYMLINK_NOFOLLOW) != 0)
        return false;
    return !S_ISSOCK(st.st_mode) || connect_to(&fd, h, sockets[0].name);
}

/* A home that was moved to a short path still has its earlier redirection, which must be ended. */
static bool needs_redirection(const struct tool_gnupg_home *h, const char *path)
{
    struct stat st;
    if (fstat(h->folder, &st) != 0 || st.st_uid != geteuid())
        return false;
    return has_file(h, PL_SHORT_PATH_RECORD) || (strlen(path) > HOME_MAX && !has_own_agent(h));
}

/* Leaves a correct file alone, because gpg-agent ends when its socket's file is replaced. */
static pl_err redirect(const struct tool_gnupg_home *h, const char *name)
{
    struct pl_wr present PL_CLEANUP(pl_wr_free) = pl_wr_heap(PATH_MAX);
    char path[PL_UNIX_PATH_MAX + 1], text[2 * PL_UNIX_PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s/%s", h->short_path.link, name);
    (void)snprintf(text, sizeof(text), "%%Assuan%%\nsocket=%s" SUFFIX "\n", path);
    if (pl_file_read(&present, path, PATH_MAX) == PL_OK && pl_span_is(pl_wr_span(&present), text))
        return PL_OK;
    return pl_file_write(path, pl_span_str(text), 0600, PL_FILE_REPLACE_UNSYNCED);
}

static pl_err redirect_all(struct tool_gnupg_home *h, const char *path)
{
    if (!realpath(path, h->path))
        return pl_file_err(errno);
    h->short_path = (struct pl_short_path){.deep = h->path};
    const pl_err e = pl_short_path_open(&h->short_path);
    if (e != PL_OK && !has_file(h, sockets[0].name))
        (void)unlinkat(h->folder, PL_SHORT_PATH_RECORD, 0);
    PL_TRY(e);
    h->record = openat(h->folder, PL_SHORT_PATH_RECORD, O_RDONLY | O_CLOEXEC);
    if (h->record < 0 || !lock(h->record, LOCK_SH))
        return pl_file_err(errno);
    for (size_t i = 0; i < SOCKETS; i++)
        PL_TRY(redirect(h, sockets[i].name));
    return PL_OK;
}

pl_err tool_gnupg_home_open(struct tool_gnupg_home *h, const char *path)
{
    pl_err e = PL_OK;
    h->record = -1;
    h->folder = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (h->folder < 0)
        return PL_OK;
    /* The first test spares an ordinary home the lock, which its file system may not offer. */
    if (needs_redirection(h, path) && lock(h->folder, LOCK_EX)) {
        if (needs_redirection(h, path))
            e = redirect_all(h, path);
        (void)flock(h->folder, LOCK_UN);
    }
    if (!*h->short_path.link)
        close(h->folder);
    return e;
}

/* Sends the command, and waits until the daemon closes the connection. */
static void stop_daemon(const struct tool_gnupg_home *h, const char *name, const char *command)
{
    int fd PL_CLEANUP(pl_fd_cleanup) = -1;
    char answer[256];
    if (!connect_to(&fd, h, name) || send(fd, command, strlen(command), MSG_NOSIGNAL) < 0)
        return;
    struct pollfd p = {.fd = fd, .events = POLLIN};
    while (poll(&p, 1, STOP_MS) > 0 && read(fd, answer, sizeof(answer)) > 0)
        continue;
}

static void end_redirection(struct tool_gnupg_home *h)
{
    for (size_t i = 0; i < SOCKETS; i++) {
        char target[NAME_SIZE];
        (void)snprintf(target, sizeof(target), "%s" SUFFIX, sockets[i].name);
        if (sockets[i].stop)
            stop_daemon(h, target, sockets[i].stop);
        (void)unlinkat(h->folder, target, 0);
        (void)unlinkat(h->folder, sockets[i].name, 0);
    }
    pl_short_path_close(&h->short_path);
    (void)unlinkat(h->folder, PL_SHORT_PATH_RECORD, 0);
}

void tool_gnupg_home_close(struct tool_gnupg_home *h)
{
    if (!*h->short_path.link)
        return;
    if (lock(h->folder, LOCK_EX) && !has_file(h, KEPT) && lock(h->record, LOCK_EX | LOCK_NB))
        end_redirection(h);
    pl_fd_cleanup(&h->record);
    close(h->folder);
    *h->short_path.link = '\0';
}

pl_err tool_gnupg_home_keep(const char *path)
{
    struct tool_gnupg_home h PL_CLEANUP(tool_gnupg_home_close) = {};
    PL_TRY(tool_gnupg_home_open(&h, path));
    if (!*h.short_path.link)
        return PL_OK;
    const int kept PL_CLEANUP(pl_fd_cleanup) =
        openat(h.folder, KEPT, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    return kept < 0 ? pl_file_err(errno) : PL_OK;
}

void tool_gnupg_home_release(const char *path)
{
    struct tool_gnupg_home h PL_CLEANUP(tool_gnupg_home_close) = {};
    if (tool_gnupg_home_open(&h, path) == PL_OK && *h.short_path.link)
        (void)unlinkat(h.folder, KEPT, 0);
}
