/* Files as Gramine shows them. It looks at a name on the host once, and remembers what it has found
 * until it lists the folder and the name is gone. A size changes only through the program's own
 * writes. There are no times and no symbolic links, and the inode number is a hash of the path. */
#include "gramine_host.h"
#include "base/base.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { NO_ARGUMENT = -1 };

static struct name {
    char *path;
    mode_t mode;
    off_t size;
    ino_t written; /* the host's inode that the program has opened for writing, whose size counts */
    struct name *next;
} *names;

/* The host's path of a call's folder descriptor and path. Returns false for a pipe or the like. */
static bool resolve(char out[static PATH_MAX], const struct seccomp_notif *call, int fd_argument,
                    int path_argument)
{
    char link[64], given[PATH_MAX] = "", base[PATH_MAX] = "", whole[2 * PATH_MAX];
    const int fd = fd_argument == NO_ARGUMENT ? AT_FDCWD : (int)call->data.args[fd_argument];
    if (path_argument != NO_ARGUMENT)
        read_path(given, call, path_argument);
    (void)snprintf(link, sizeof(link), fd == AT_FDCWD ? "/proc/%u/cwd" : "/proc/%u/fd/%d",
                   call->pid, fd);
    if (*given != '/' && (readlink(link, base, sizeof(base) - 1) < 0 || *base != '/'))
        return false;
    char *deleted = strstr(base, " (deleted)");
    if (deleted)
        *deleted = '\0';
    (void)snprintf(whole, sizeof(whole), "%s%s%s", base, *base && *given ? "/" : "", given);
    if ((!*given && fd == AT_FDCWD) || strncmp(whole, "/proc/", 6) == 0 ||
        strncmp(whole, "/memfd:", 7) == 0 || strncmp(whole, "/dev/std", 8) == 0)
        return false;
    if (realpath(whole, out))
        return true;
    char *slash = strrchr(whole, '/');
    *slash = '\0';
    return realpath(*whole ? whole : "/", base) &&
           snprintf(out, PATH_MAX, "%s/%s", base, slash + 1) < PATH_MAX;
}

static struct name **find(const char *path)
{
    struct name **at = &names;
    while (*at && strcmp((*at)->path, path) != 0)
        at = &(*at)->next;
    return at;
}

static void forget(struct name **at)
{
    struct name *n = *at;
    if (!n)
        return;
    *at = n->next;
    free(n->path);
    free(n);
}

/* Remembers `path` as what the host has at `source`, if that is a file or a folder. */
static struct name *remember(const char *path, const char *source)
{
    struct stat st;
    if (stat(source, &st) != 0 || !(S_ISREG(st.st_mode) || S_ISDIR(st.st_mode)))
        return NULL;
    struct name *n = malloc(sizeof(*n));
    PL_ASSERT(n);
    *n = (struct name){strdup(path), st.st_mode, S_ISREG(st.st_mode) ? st.st_size : 0, 0, names};
    return names = n;
}

static struct name *look_up(const char *path)
{
    struct name *n = *find(path);
    return n ? n : remember(path, path);
}

static bool is_gone(const char *path) { return access(path, F_OK) != 0 && errno == ENOENT; }

static void note_writing(struct name *n)
{
    struct stat host;
    n->written = stat(n->path, &host) == 0 ? host.st_ino : 0;
}

static int on_stat(const struct seccomp_notif *call, int fd, int name, int result)
{
    char path[PATH_MAX];
    struct stat host;
    struct name *n = resolve(path, call, fd, name) ? look_up(path) : NULL;
    if (!n)
        return LET_THROUGH;
    if (stat(path, &host) == 0 && host.st_ino == n->written)
        n->size = host.st_size;
    struct stat st = {.st_dev = 1, .st_nlink = S_ISDIR(n->mode) ? 2 : 1, .st_blksize = 4096};
    st.st_mode = n->mode;
    st.st_size = n->size;
    st.st_uid = geteuid();
    st.st_gid = getegid();
    for (const char *c = path; *c; c++)
        st.st_ino = st.st_ino * 131 + (uint8_t)*c;
    return write_result(call, result, &st, sizeof(st));
}

static int on_access(const struct seccomp_notif *call, int fd, int name)
{
    char path[PATH_MAX];
    return resolve(path, call, fd, name) && look_up(path) && is_gone(path) ? 0 : LET_THROUGH;
}

static int on_open(const struct seccomp_notif *call)
{
    char path[PATH_MAX];
    const int flags = (int)call->data.args[2];
    struct name *n = resolve(path, call, 0, 1) ? look_up(path) : NULL;
    if (n && is_gone(path))
        return (flags & O_CREAT) && (flags & O_EXCL) ? -EEXIST : -ENOENT;
    if (n && (flags & O_ACCMODE) != O_RDONLY)
        note_writing(n);
    return LET_THROUGH;
}

/* A file that the program has created is first seen when it is written or given its mode. */
static int on_change(const struct seccomp_notif *call)
{
    char path[PATH_MAX];
    struct name *n = resolve(path, call, 0, NO_ARGUMENT) ? look_up(path) : NULL;
    if (n && call->data.nr == SYS_fchmod)
        n->mode = (n->mode & S_IFMT) | (mode_t)call->data.args[1];
    if (n)
        note_writing(n);
    return LET_THROUGH;
}

static int on_remove(const struct seccomp_notif *call, int fd, int name)
{
    char path[PATH_MAX];
    if (resolve(path, call, fd, name) && !is_gone(path))
        forget(find(path));
    return LET_THROUGH;
}

static int on_rename(const struct seccomp_notif *call, const int arguments[static 4])
{
    char from[PATH_MAX], to[PATH_MAX];
    if (resolve(from, call, arguments[0], arguments[1]) &&
        resolve(to, call, arguments[2], arguments[3]) && !is_gone(from)) {
        forget(find(from));
        forget(find(to));
        remember(to, from);
    }
    return LET_THROUGH;
}

static int on_listing(const struct seccomp_notif *call)
{
    char folder[PATH_MAX], path[PATH_MAX];
    if (!resolve(folder, call, 0, NO_ARGUMENT))
        return LET_THROUGH;
    for (struct name **at = &names; *at;) {
        (void)snprintf(path, sizeof(path), "%s", (*at)->path);
        if (strcmp(dirname(path), folder) == 0 && is_gone((*at)->path))
            forget(at);
        else
            at = &(*at)->next;
    }
    return LET_THROUGH;
}

static int on_folder_call(const struct seccomp_notif *call)
{
    switch (call->data.nr) {
    case SYS_unlink:
    case SYS_rmdir:
        return on_remove(call, NO_ARGUMENT, 0);
    case SYS_unlinkat:
        return on_remove(call, 0, 1);
    case SYS_rename:
        return on_rename(call, (int[]){NO_ARGUMENT, 0, NO_ARGUMENT, 1});
    case SYS_renameat:
        return on_rename(call, (int[]){0, 1, 2, 3});
    case SYS_getdents64:
        return on_listing(call);
    default:
        return on_change(call);
    }
}

int on_file_call(const struct seccomp_notif *call)
{
    switch (call->data.nr) {
    case SYS_stat:
    case SYS_lstat:
        return on_stat(call, NO_ARGUMENT, 0, 1);
    case SYS_fstat:
        return on_stat(call, 0, NO_ARGUMENT, 1);
    case SYS_newfstatat:
        return on_stat(call, 0, 1, 2);
    case SYS_access:
        return on_access(call, NO_ARGUMENT, 0);
    case SYS_faccessat:
        return on_access(call, 0, 1);
    case SYS_openat:
        return on_open(call);
    default:
        return on_folder_call(call);
    }
}
