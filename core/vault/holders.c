/* The other vaults that a record knows to hold a replica, as their ids one after another. Vaults do
 * not talk to each other, so this knowledge travels only with parcels and transfer requests. */
#include "vault/internal.h"

#include <string.h>

struct pl_span pl_record_holders(const struct record *r)
{
    return pl_span(r->sealed + r->sealed_n + r->staged_n, r->holders_n);
}

bool pl_holders_have(struct pl_span ids, const uint8_t id[static HOLDER_BYTES])
{
    for (size_t at = 0; at < ids.n; at += HOLDER_BYTES)
        if (memcmp(ids.p + at, id, HOLDER_BYTES) == 0)
            return true;
    return false;
}

struct pl_span pl_holders_span(const struct holders *h)
{
    return pl_span(h->id, h->n * HOLDER_BYTES);
}

/* Only the log of a build that enforced no limit can overflow the set. The oldest id is dropped,
 * as the most likely to have been replaced. */
void pl_holders_add(struct holders *h, const uint8_t id[static HOLDER_BYTES])
{
    if (pl_holders_have(pl_holders_span(h), id))
        return;
    if (h->n == HOLDERS_MAX)
        memmove(h->id[0], h->id[1], --h->n * HOLDER_BYTES);
    memcpy(h->id[h->n++], id, HOLDER_BYTES);
}

void pl_holders_add_all(struct holders *h, struct pl_span ids, struct pl_span except)
{
    for (size_t at = 0; at < ids.n; at += HOLDER_BYTES)
        if (!pl_holders_have(except, ids.p + at))
            pl_holders_add(h, ids.p + at);
}

void pl_holders_next(struct holders *out, const struct record *r, const struct change *ch)
{
    out->n = 0;
    pl_holders_add_all(out, pl_record_holders(r), ch->gone);
    pl_holders_add_all(out, ch->named, (struct pl_span){0});
    if (ch->op == PL_OP_REPLICATE)
        pl_holders_add(out, ch->to_vault);
}
