/* A lock whose file exists only while it is held, or after its holder was killed. */
#ifndef PL_CLIENT_STORE_LOCK_H
#define PL_CLIENT_STORE_LOCK_H

#include "client/store/store.h"

/* Excludes other threads and processes. DESCRIPTOR_BUSY after patience_ms. *out_fd is -1 after any
 * failure. */
PL_CHECKED pl_err pl_lock_path(int *out_fd, const char *path, unsigned patience_ms);
/* Releases a lock that is held, and removes its file. */
void pl_unlock_path(int fd, const char *path);

#endif
