/* What pl_locked_map() does when RLIMIT_MEMLOCK is used up. By default it fails with MEMLOCK, which
 * is what a vault, a witness and the locksmith's daemons rely on. */
#ifndef PL_PLATFORM_MEMORY_LIMIT_H
#define PL_PLATFORM_MEMORY_LIMIT_H

#include <stddef.h>

/* Receives a sentence for a person, in any thread. */
typedef void pl_unlocked_warning(const char *text);

/* From now on, a mapping that cannot be locked as a whole has only its first page locked, or none.
 * It keeps its guard pages, and stays out of core dumps and child processes. `warn` is called at
 * most once in each of these two cases, and says what can be swapped out. Call this function before
 * any thread is started. */
void pl_locked_tolerate_limit(pl_unlocked_warning *warn);

/* Returns how many threads this process has both cores and lockable memory for, if each takes this
 * much of them. That can be 0. */
unsigned pl_threads_fitting(unsigned cores_each, size_t locked_bytes_each);

#endif
