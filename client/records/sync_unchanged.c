/* Finding out cheaply that a name needs no pull. A pull depends on the roster, on what the vaults
 * show, and on the folder's files. If all three are as the last pull or push has left them, so is
 * its result. */
#include "client/records/sync_internal.h"
#include "private/records.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct remembered {
    uint8_t roster[32], id[PL_VALUE_ID];
    struct pl_outline outline;
};

struct pl_glance pl_cache_glance(const struct pl_cache *cache, const struct pl_register *reg,
                                 const char *name, const uint8_t *id)
{
    struct pl_sync *r = calloc(1, sizeof(*r));
    if (!r)
        return (struct pl_glance){.unsent = true};
    r->reg = *reg;
    r->cache = *cache;
    (void)snprintf(r->cell.name, sizeof(r->cell.name), "%s", name);
    pl_cached_read(r);
    const struct pl_glance g = {r->cached.exists, pl_sync_is_unsent(r),
                                id && memcmp(id, r->cached.id, PL_VALUE_ID) == 0};
    pl_bundle_free(&r->cached.bundle);
    pl_wipe(&r->reg, sizeof(r->reg));
    free(r);
    return g;
}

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

void pl_sync_remember(const struct pl_sync *r)
{
    struct remembered m = {.outline = r->cell.outline};
    const struct pl_span bytes = pl_span(&m, sizeof(m));
    uint8_t key[PL_RECENT_KEY_BYTES];
    if (!m.outline.vaults || !follows_newest(r) || r->reg.by.awaiting || *r->cache.descriptor ||
        !key_of(key, &r->reg, r->cell.name))
        return;
    memcpy(m.roster, r->reg.by.roster, sizeof(m.roster));
    memcpy(m.id, r->cached.id, sizeof(m.id));
    pl_recent_put(r->reg.recent, key, &bytes, 1);
}

static bool has_files_of(const struct remembered *m, const struct pl_register *reg,
                         const char *folder, const char *name)
{
    struct pl_cache cache = {0};
    if (pl_hsm_join(cache.folder, folder, "") != PL_OK)
        return false;
    const struct pl_glance g = pl_cache_glance(&cache, reg, name, m->id);
    return g.cached && g.has_id && !g.unsent;
}

enum pl_record_check pl_hsm_check_record(struct pl_hsm *hsm, const char *name,
                                         void (*meanwhile)(void *arg), void *arg)
{
    struct pl_register reg PL_CLEANUP(pl_register_close) = {0};
    struct remembered m;
    struct pl_wr bytes = pl_wr_fixed((uint8_t *)&m, sizeof(m));
    uint8_t key[PL_RECENT_KEY_BYTES];
    bool same = false;
    if (!hsm->folder || !pl_register_exists(hsm) || pl_register_open(&reg, hsm, 0) != PL_OK ||
        !key_of(key, &reg, name) || !pl_recent_get(&bytes, reg.recent, key) ||
        memcmp(m.roster, reg.by.roster, sizeof(m.roster)) != 0 ||
        !has_files_of(&m, &reg, hsm->folder, name) ||
        pl_register_compare(&same, &reg, name, &m.outline, (struct pl_meanwhile){meanwhile, arg}) !=
            PL_OK)
        return PL_RECORD_UNCHECKED;
    if (!same)
        pl_recent_remove(reg.recent, key);
    return same ? PL_RECORD_UNCHANGED : PL_RECORD_CHANGED;
}
