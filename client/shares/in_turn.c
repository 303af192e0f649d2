#include "client/split.h"
#include "client/store/lock.h"
#include "private/splits.h"

pl_err pl_split_turn_take(struct pl_split_turn *out, const char *descriptor, unsigned patience_ms)
{
    struct pl_split_files files;
    PL_TRY(pl_split_paths(&files, descriptor));
    PL_TRY(pl_store_beside(out->lock, files.final, PL_STORE_LOCK));
    patience_ms = patience_ms ? patience_ms : PL_SPLIT_MS;
    out->follows_kill = pl_file_there(out->lock) && pl_lock_path(&out->fd, out->lock, 0) == PL_OK;
    PL_TRY(out->follows_kill ? PL_OK : pl_lock_path(&out->fd, out->lock, patience_ms));
    out->is_taken = true;
    return PL_OK;
}

void pl_split_turn_end(struct pl_split_turn *turn)
{
    if (turn->is_taken)
        pl_unlock_path(turn->fd, turn->lock);
    turn->is_taken = false;
}

/* An interrupted split that was not unlinkable has told the vaults about each other's shares. */
static pl_err require_unlinkable(struct pl_app *app, const char *descriptor)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    PL_TRY(pl_file_read(&text, descriptor, PL_DESCRIPTOR_MAX));
    PL_TRY(pl_descriptor_read(&d, app, pl_wr_span(&text)));
    if (pl_descriptor_is_unlinkable(&d))
        return PL_OK;
    pl_app_say(app, "an earlier split has stored a secret of this name that is not unlinkable",
               "choose another name");
    return PL_FAIL(FILE_EXISTS);
}

/* A split that was killed at its very end has left only its descriptor and the lock's file. */
pl_err pl_split_in_turn(struct pl_app *app, const struct pl_split_order *order, bool unlinkable,
                        const struct pl_split_turn *turn, enum pl_resumed *out,
                        struct pl_report *report)
{
    PL_ASSERT(turn->is_taken);
    PL_TRY(pl_split_resume(app, order, out, report));
    if (*out == PL_RESUMED_NOTHING && turn->follows_kill && pl_file_there(order->descriptor))
        *out = PL_RESUMED_DONE;
    if (*out != PL_RESUMED_DONE)
        return pl_split_first(app, order, unlinkable, report);
    PL_TRY(pl_descriptor_sync(app, order->anchor, order->descriptor));
    return unlinkable ? require_unlinkable(app, order->descriptor) : PL_OK;
}
