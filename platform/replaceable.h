/* Whether another user can replace a file. It needs only the C library, and any thread may call it.
 */
#ifndef PL_PLATFORM_REPLACEABLE_H
#define PL_PLATFORM_REPLACEABLE_H

enum { PL_REPLACEABLE_SIZE = 448 };

/* Returns whether another user can change `path`, or a directory or symbolic link that leads to it,
 * and then writes the cause and a remedy. If the path does not exist, this judges the part that
 * does. The directory that PLEIAD_TRUSTED_DIR names passes, whatever its owner and mode. */
bool pl_path_is_replaceable(char out_cause[static PL_REPLACEABLE_SIZE], const char *path);

#endif
