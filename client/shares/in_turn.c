#include "client/split.h"
#include "client/store/lock.h"
#include "pleiad/key.h"
#include "private/splits.h"

#include <string.h>

/* A split that was killed at its very end has left only its descriptor and the lock's file. */
static pl_err resume_or_split(struct pl_app *app, const struct pl_split_order *order,
                              bool was_killed, enum pl_resumed *out, struct pl_report *report)
{
    PL_TRY(pl_split_resume(app, order, out, report));
    if (*out == PL_RESUMED_NOTHING && was_killed && pl_file_there(order->descriptor))
        *out = PL_RESUMED_DONE;
    if (*out == PL_RESUMED_DONE)
        return pl_descriptor_sync(app, order->anchor, order->descriptor);
    return pl_split(app, order, report);
}

pl_err pl_split_in_turn(struct pl_app *app, const struct pl_split_order *order,
                        enum pl_resumed *out, struct pl_report *report)
{
    char lock[PL_HSM_PATH_SIZE];
    struct pl_split_files files;
    int fd;
    *out = PL_RESUMED_NOTHING;
    memset(report, 0, sizeof(*report));
    PL_TRY(pl_split_paths(&files, order->descriptor));
    PL_TRY(pl_store_beside(lock, files.final, PL_STORE_LOCK));
    const bool was_killed = pl_file_there(lock) && pl_lock_path(&fd, lock, 0) == PL_OK;
    if (!was_killed)
        PL_TRY(pl_lock_path(&fd, lock, order->deadline_ms ? order->deadline_ms : PL_SPLIT_MS));
    const pl_err e = resume_or_split(app, order, was_killed, out, report);
    pl_unlock_path(fd, lock);
    return e;
}
