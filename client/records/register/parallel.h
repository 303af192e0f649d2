/* Work on many records in several threads, so that they share the vaults' rounds of cosignatures.
 */
#ifndef PL_CLIENT_RECORDS_REGISTER_PARALLEL_H
#define PL_CLIENT_RECORDS_REGISTER_PARALLEL_H

#include "client/records/register/register.h"

#include <stdatomic.h>

struct pl_parallel {
    /* Is called once for each number below `items`, with the thread's own copy of the register. */
    pl_err (*visit)(void *arg, struct pl_register *reg, size_t item);
    /* Whether an item needs a visit; NULL: all do. */
    bool (*is_due)(void *arg, size_t item);
    void *arg;
    size_t items;
    /* The visits count what they have written in `done`, and the calling thread reports that. */
    atomic_size_t done;
    struct pl_steps *steps; /* may be NULL */
    const char *doing;      /* also for the watcher of private/progress.h; may be NULL */
};

/* Returns the first failure, with its detail. The other items are still visited, unless the
 * vaults refuse or miss many in a row. */
PL_CHECKED pl_err pl_parallel_run(struct pl_parallel *work, const struct pl_register *reg);

#endif
