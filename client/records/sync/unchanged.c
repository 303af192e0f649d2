/* What a process remembers of a name's last pull or push. A pull depends on the roster, on what the
 * vaults show, and on the folder's files. If all three are unchanged, so is its result. */
#include "client/records/sync/internal.h"

#include <string.h>

static bool key_of(uint8_t out[static PL_RECENT_KEY_BYTES], const struct pl_register *reg,
                   const char *name)
{
    return pl_sha256_one(reg->crypto, out, pl_span_str(name)) == PL_OK;
}

static bool follows_newest(const struct pl_sync *r)
{
    return r->pulled && !r->failure && !r->overruled && !r->lacking && r->cached.exists &&
           r->cached.committed && memcmp(r->cached.id, r->cell.value.id, PL_VALUE_ID) == 0;
}

void pl_sync_store_outline(const struct pl_register *reg, const char *name,
                           const struct pl_remembered *m)
{
    const struct pl_span bytes = pl_span(m, sizeof(*m));
    uint8_t key[PL_RECENT_KEY_BYTES];
    if (key_of(key, reg, name))
        pl_recent_put(reg->recent, key, &bytes, 1);
}

void pl_sync_remember(const struct pl_sync *r)
{
    struct pl_remembered m = {.outline = r->cell.outline};
    if (!m.outline.vaults || !follows_newest(r) || r->reg.by.awaiting || *r->cache.descriptor)
        return;
    memcpy(m.roster, r->reg.by.roster, sizeof(m.roster));
    memcpy(m.id, r->cached.id, sizeof(m.id));
    pl_sync_store_outline(&r->reg, r->cell.name, &m);
}

bool pl_sync_recall(struct pl_remembered *out, const struct pl_register *reg, const char *name)
{
    struct pl_wr bytes = pl_wr_fixed((uint8_t *)out, sizeof(*out));
    uint8_t key[PL_RECENT_KEY_BYTES];
    return key_of(key, reg, name) && pl_recent_get(&bytes, reg->recent, key) &&
           memcmp(out->roster, reg->by.roster, sizeof(out->roster)) == 0;
}

void pl_sync_forget_outline(const struct pl_register *reg, const char *name)
{
    uint8_t key[PL_RECENT_KEY_BYTES];
    if (key_of(key, reg, name))
        pl_recent_remove(reg->recent, key);
}
