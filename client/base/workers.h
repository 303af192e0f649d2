/* Runs one function in several threads, which take their work from what they share. */
#ifndef PL_CLIENT_BASE_WORKERS_H
#define PL_CLIENT_BASE_WORKERS_H

#include <stddef.h>

enum { PL_WORKERS_DEFAULT = 32, PL_WORKERS_MAX = 256 };

/* Runs `worker` in `jobs` threads (0: the default), of which the caller's is one, and waits for
 * them. It uses no more threads than `total`, and fewer if the system refuses some. */
void pl_run_workers(unsigned jobs, size_t total, void *(*worker)(void *arg), void *arg);

#endif
