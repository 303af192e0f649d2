#include "client/shares/tracking.h"
#include "client/split.h"
#include "client/store/lock.h"
#include "private/splits.h"

#include <sys/stat.h>
#include <unistd.h>

/* Other commands lock the same file, and leave it empty. */
static bool is_of_split(const char *lock)
{
    struct stat s;
    return stat(lock, &s) == 0 && s.st_size > 0;
}

pl_err pl_split_turn_take(struct pl_split_turn *out, const char *descriptor, unsigned patience_ms)
{
    struct pl_split_files files;
    PL_TRY(pl_split_paths(&files, descriptor));
    PL_TRY(pl_store_beside(out->lock, files.final, PL_STORE_LOCK));
    patience_ms = patience_ms ? patience_ms : PL_SPLIT_MS;
    out->follows_kill = is_of_split(out->lock) && pl_lock_path(&out->fd, out->lock, 0) == PL_OK;
    PL_TRY(out->follows_kill ? PL_OK : pl_lock_path(&out->fd, out->lock, patience_ms));
    out->is_taken = true;
    /* Without the mark, the repetition of a killed split may find that its name is taken. */
    if (!pl_file_there(files.final) || pl_store_has(files.final, PL_STORE_JOURNAL))
        (void)!ftruncate(out->fd, 1);
    return PL_OK;
}

bool pl_split_turn_is_open(const char *descriptor)
{
    char lock[PL_HSM_PATH_SIZE];
    return pl_store_beside(lock, descriptor, PL_STORE_LOCK) == PL_OK && is_of_split(lock);
}

void pl_split_turn_end(struct pl_split_turn *turn)
{
    if (turn->is_taken)
        pl_unlock_path(turn->fd, turn->lock);
    turn->is_taken = false;
}

/* A split that was killed at its very end has left only its descriptor and the lock's file. */
pl_err pl_split_in_turn(struct pl_app *app, const struct pl_split_order *order,
                        const struct pl_split_turn *turn, enum pl_resumed *out,
                        struct pl_report *report)
{
    PL_ASSERT(turn->is_taken);
    PL_TRY(pl_split_resume(app, order, out, report));
    if (*out == PL_RESUMED_NOTHING && turn->follows_kill && pl_file_there(order->descriptor))
        *out = PL_RESUMED_DONE;
    if (*out == PL_RESUMED_DONE)
        return pl_split_publish(app, order);
    return pl_split(app, order, report);
}
