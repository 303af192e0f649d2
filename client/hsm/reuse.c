/* Each creation of a key asks every vault for its status and its import offer, which rarely change.
 * A connection keeps those responses for a moment, so that a series of creations shares them. They
 * end with the connection, with the roster, and with any vault's failure that may pass. */
#include "client/hsm/channel.h"

#include <string.h>

enum { REUSE_MS = 1000, BODY_BYTES = 128 * 1024 };

/* The entry for this path, or else a free one. NULL if there is neither. */
static struct kept_response *entry_for(struct connection *c, const char *path)
{
    for (struct kept_response *k = c->kept; k < c->kept + KEPT_RESPONSES; k++)
        if (!k->path || strcmp(k->path, path) == 0)
            return k;
    return NULL;
}

void pl_reuse_keep(struct connection *c, const struct pl_exchange *x, struct pl_span body)
{
    struct kept_response *k = x->reusable ? entry_for(c, x->path) : NULL;
    if (!k)
        return;
    pl_wr_free(&k->body);
    *k = (struct kept_response){x->path, x->sent_ms, pl_wr_heap(BODY_BYTES)};
    pl_wr_bytes(&k->body, body);
}

bool pl_reuse_answers(struct connection *c, struct pl_exchange *x, int64_t now_ms)
{
    struct pl_channels *all = c->channel->all;
    const struct kept_response *k = x->reusable ? entry_for(c, x->path) : NULL;
    if (!k || !k->path || k->body.bad || now_ms >= k->asked_ms + REUSE_MS ||
        all->hsm->changed_ms >= k->asked_ms || all->hsm->app->setback_ms >= k->asked_ms)
        return false;
    x->status = 200;
    all->pending--;
    x->done(x, PL_OK, &(struct pl_api_in){.body = pl_wr_span(&k->body)}, "");
    return true;
}

void pl_reuse_forget(struct connection *c)
{
    for (struct kept_response *k = c->kept; k < c->kept + KEPT_RESPONSES; k++) {
        pl_wr_free(&k->body);
        k->path = NULL;
    }
}
