/* Collateral that changes while this process lives: whoever brings it writes the folder, and the
 * next call believes what is in it. */
#include "client/internal.h"

/* A folder that is just being written is tried again by the next call; what was goes on. */
void pl_app_renew(struct pl_app *app)
{
    if (!app->collateral)
        return;
    uint64_t mark = pl_trust_mark(app->collateral);
    if (mark == app->collateral_mark)
        return;
    if (pl_trust_renew(&app->trust, app->crypto, app->collateral, pl_app_now(), NULL) == PL_OK)
        app->collateral_mark = mark;
}
