/* Unix sockets in folders of any depth. The kernel's address holds a path of 107 bytes, so these
 * functions reach a longer one through a descriptor and /proc/self/fd. A path that fits is used as
 * it is, and needs no /proc. All functions may be called from any thread. */
#ifndef PL_PLATFORM_UNIX_H
#define PL_PLATFORM_UNIX_H

enum {
    PL_UNIX_PATH_MAX = 107, /* bytes of a path that other programs can connect to */
    PL_UNIX_NAME_MAX = 80,  /* bytes of a socket's own name, if its path is longer than that */
};

/* These are bind(2) and connect(2) for an AF_UNIX socket, so they return 0, or -1 with errno. An
 * empty path gives ENOENT, and a name that is too long gives ENAMETOOLONG. */
[[nodiscard]] int pl_unix_bind(int fd, const char *path);
[[nodiscard]] int pl_unix_connect(int fd, const char *path);
/* The same for a name in the abstract namespace, which is given without its leading NUL. */
[[nodiscard]] int pl_unix_connect_abstract(int fd, const char *name);

/* Writes a path for the file `name` in an open folder. Only this process can use the path, and
 * only while `folder` stays open. `name` has at most PL_UNIX_NAME_MAX bytes. */
void pl_unix_path_in(char out[static PL_UNIX_PATH_MAX + 1], int folder, const char *name);
/* Opens the folder of `path`, and writes such a path for its last part. Returns the descriptor,
 * which the caller closes, or -1 with errno. */
[[nodiscard]] int pl_unix_open_folder(char out[static PL_UNIX_PATH_MAX + 1], const char *path);

#endif
