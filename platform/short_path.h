/* A short path to a deep folder, for other programs, which cannot connect to a socket whose path is
 * longer than PL_UNIX_PATH_MAX.
 *
 * The short path is a symbolic link in a folder of its own, below /run for root, or else below the
 * user's home or /run/user/UID. It is never below /tmp: clients keep the address, and another user
 * could make that path lead to their own socket once the link is gone. The sockets stay in the deep
 * folder, so the link gives no access that the deep path does not give.
 *
 * The file PL_SHORT_PATH_RECORD in the deep folder records the link, so that a later process makes
 * the same one. The caller must exclude other processes while it calls these functions. */
#ifndef PL_PLATFORM_SHORT_PATH_H
#define PL_PLATFORM_SHORT_PATH_H

#include "base/base.h"

#define PL_SHORT_PATH_RECORD "pleiad-short-path"

enum { PL_SHORT_PATH_MAX = 79 }; /* which leaves room for the names of GnuPG's sockets */

struct pl_short_path {
    char link[PL_SHORT_PATH_MAX + 1]; /* "": there is none */
    const char *deep; /* the folder's absolute path, which the caller sets and keeps */
    bool shared;      /* set by the caller if other users may follow the link */
};

/* Makes the recorded link, unless it exists. Makes and records a new one if there is no record, if
 * the record was copied or moved from another folder, or if something else has taken the recorded
 * path. Returns SHORT_PATH or the errors of pl_file_err, and then s->link is "". */
PL_CHECKED pl_err pl_short_path_open(struct pl_short_path *s);
/* Makes the link again if it has been removed. FILE_EXISTS if something else has taken its path. */
PL_CHECKED pl_err pl_short_path_restore(const struct pl_short_path *s);
/* Removes the link and its folder, if there are any, and leaves the record. */
void pl_short_path_close(struct pl_short_path *s);

#endif
