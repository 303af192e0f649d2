/* Checks of who can change a constellation's folder or an anchor. Any thread may call them. */
#ifndef PL_PRIVATE_FOLDER_H
#define PL_PRIVATE_FOLDER_H

#include "private/app.h"

/* Returns DEV_NONE unless `folder` is a directory, and HOME_OTHERS unless it belongs to this user
 * and nobody else can write to it. On success, it calls pl_warn_if_replaceable(). */
pl_err pl_folder_require_own(const char *folder);
/* Warns on standard error if another user could change `path`, or any directory or symbolic link
 * that leads to it. A process warns only once. This is no refusal, because permissions do not show
 * whether such a user exists: a container's volume is often writable by everyone. */
void pl_warn_if_replaceable(const char *path);

#endif
