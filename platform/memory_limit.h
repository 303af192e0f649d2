/* What pl_locked_map() does when RLIMIT_MEMLOCK is used up. By default it fails with MEMLOCK, which
 * is what a vault, a witness and the locksmith's daemons rely on. */
#ifndef PL_PLATFORM_MEMORY_LIMIT_H
#define PL_PLATFORM_MEMORY_LIMIT_H

#include <stddef.h>

/* From now on, a mapping that cannot be locked is used as it is, unless it could reach swap that is
 * not encrypted. It keeps its guard pages, and stays out of core dumps and child processes. Call
 * this function before any thread is started. */
void pl_locked_tolerate_limit(void);

/* Returns how many threads this process has both cores and lockable memory for, if each takes this
 * much of them. That can be 0. */
unsigned pl_threads_fitting(unsigned cores_each, size_t locked_bytes_each);

#endif
