/* Whether a name's files are still those of its remembered value. Once they have been read and
 * compared, their times stand for their contents. */
#include "client/records/sync/internal.h"
#include "platform/stamp.h"

#include <string.h>
#include <time.h>

/* File systems keep coarse times, so a further change this soon might leave a stamp as it is. */
enum { COARSE_S = 2 };

static bool add_to_stamp(struct pl_wr *w, const char *path, int64_t before_s)
{
    const uint64_t stamp = pl_file_stamp_before(path, before_s);
    pl_wr_be64(w, stamp);
    return stamp != 0;
}

/* A stamp changes if one of the name's files is edited, or if keys/ gains or loses any file. There
 * is none if either has happened since `before_s`. */
static bool stamp_files(uint8_t out[static 32], const struct pl_register *reg, const char *folder,
                        const char *name, uint32_t kinds, int64_t before_s)
{
    uint8_t bytes[(1 + PL_STORE_KINDS) * sizeof(uint64_t)];
    struct pl_wr w = pl_wr_fixed(bytes, sizeof(bytes));
    char path[PL_HSM_PATH_SIZE];
    if (pl_hsm_folder_file(path, folder, NULL, NULL) != PL_OK || !add_to_stamp(&w, path, before_s))
        return false;
    for (enum pl_store_kind kind = PL_STORE_OTHER + 1; kind < PL_STORE_KINDS; kind++) {
        if (!(kinds >> kind & 1) || pl_store_is_former(kind))
            continue;
        if (pl_store_path(path, folder, name, kind) != PL_OK || !add_to_stamp(&w, path, before_s))
            return false;
    }
    return pl_sha256_one(reg->crypto, out, pl_wr_span(&w)) == PL_OK;
}

bool pl_sync_has_files_of(struct pl_remembered *m, const struct pl_register *reg,
                          const char *folder, const char *name)
{
    struct pl_cache cache = {0};
    uint8_t stamp[sizeof(m->stamp)];
    const int64_t before_s = time(NULL) - COARSE_S;
    if (m->kinds && stamp_files(stamp, reg, folder, name, m->kinds, before_s) &&
        memcmp(stamp, m->stamp, sizeof(stamp)) == 0)
        return true;
    if (pl_hsm_join(cache.folder, folder, "") != PL_OK)
        return false;
    const struct pl_glance g = pl_cache_glance(&cache, reg, name, m->id);
    if (!g.cached || !g.has_id || g.unsent)
        return false;
    if (stamp_files(m->stamp, reg, folder, name, g.kinds, before_s)) {
        m->kinds = g.kinds;
        pl_sync_store_outline(reg, name, m);
    }
    return true;
}
