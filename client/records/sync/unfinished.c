/* The splits that were begun under a name, and have not become its key.
 *
 * A split lists its shares as retired before it activates any. The write that gives the record its
 * descriptor takes them off that list, and nobody uses the secret before that write. A record
 * without a key has no files in any folder, so each of its writers passes the list on. */
#include "client/records/sync/internal.h"

pl_err pl_sync_begin_split(struct pl_sync *r, struct pl_span descriptor)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    char suffix[PL_SUFFIX_SIZE];
    PL_TRY(pl_descriptor_read(&d, NULL, descriptor));
    pl_store_former_suffix(suffix, PL_STORE_RETIRED, d.m.split_id);
    PL_TRY(pl_bundle_put(&r->staged, r->reg.crypto, suffix, descriptor));
    return pl_sync_keep(r);
}

pl_err pl_sync_finish_split(struct pl_sync *r, struct pl_span descriptor)
{
    struct pl_bundle earlier PL_CLEANUP(pl_bundle_free) = {0};
    static const struct pl_bundle none;
    PL_TRY(pl_sync_add_listed_splits(&earlier, r, descriptor));
    for (size_t i = earlier.n; i-- > 0;)
        if (pl_sync_verify(r, pl_wr_span(&earlier.file[i].bytes)) != PL_OK)
            pl_bundle_remove(&earlier, &earlier.file[i]);
    PL_TRY(pl_bundle_add_splits(&r->staged, r, &earlier, descriptor));
    PL_TRY(
        pl_bundle_put(&r->staged, r->reg.crypto, pl_store_row(PL_STORE_KEY)->suffix, descriptor));
    const pl_err e = pl_sync_finish(r);
    pl_bundle_free(&r->staged);
    PL_TRY(e);
    return pl_files_replace(r, &none, &earlier, false);
}
