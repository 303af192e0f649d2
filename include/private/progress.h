/* The progress of work on many items, for a command that shows it on a terminal. */
#ifndef PL_PRIVATE_PROGRESS_H
#define PL_PRIVATE_PROGRESS_H

#include <stdint.h>

/* `doing` is a constant, and is NULL once the work has ended. */
typedef void pl_progress_watcher(void *arg, const char *doing, uint64_t done, uint64_t total);

/* Lets `watcher` hear of all such work that this thread starts from now on. It may be NULL. */
void pl_progress_watch(pl_progress_watcher *watcher, void *arg);
/* Tells this thread's watcher, and returns whether there is one. */
bool pl_progress_tell(const char *doing, uint64_t done, uint64_t total);

#endif
