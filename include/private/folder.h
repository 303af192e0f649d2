/* Checks of who can change a constellation's folder or an anchor. Any thread may call them. */
#ifndef PL_PRIVATE_FOLDER_H
#define PL_PRIVATE_FOLDER_H

#include "private/app.h"

/* Returns DEV_NONE unless `folder` is a directory, and HOME_OTHERS unless it belongs to this user
 * and nobody else can write to it, or replace it or its anchor. */
pl_err pl_folder_require_own(const char *folder);
/* HOME_OTHERS, with the cause, if another user could change `path`, or any directory or symbolic
 * link that leads to it. */
[[nodiscard]] pl_err pl_require_irreplaceable(const char *path);

#endif
