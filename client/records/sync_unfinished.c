/* The splits that were begun under a name, and have not become its key.
 *
 * A split lists its shares as retired before it activates any. The write that gives the record its
 * descriptor takes them off that list, and nobody uses the secret before that write. A record
 * without a key has no files in any folder, so each of its writers passes the list on. */
#include "client/records/sync_internal.h"

/* Splits that keep failing must leave room for one that succeeds. */
enum { PASSED_ON_MAX = 4, PASSED_ON_BYTES = PL_LIMIT_RECORD_BYTES / 4 };

static pl_err add_unfinished(struct pl_bundle *out, const struct pl_sync *r,
                             const struct pl_bundle *from, struct pl_span except)
{
    size_t files = 0, bytes = 0;
    for (const struct pl_bundled *f = from->file; f < from->file + from->n; f++) {
        struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
        const struct pl_span text = pl_wr_span(&f->bytes);
        if (files == PASSED_ON_MAX || bytes + text.n > PASSED_ON_BYTES ||
            !pl_bundled_split(&d, f, r->cell.name) || (except.n && pl_is_same_key(text, except)))
            continue;
        PL_TRY(pl_bundle_put(out, r->reg.crypto, f->suffix, text));
        files++;
        bytes += text.n;
    }
    return PL_OK;
}

/* The caller's write makes it the record's maker, so it must not vouch for another's list. */
static pl_err add_recorded(struct pl_bundle *out, const struct pl_sync *r, struct pl_span except)
{
    struct pl_bundle recorded PL_CLEANUP(pl_bundle_free) = {0};
    PL_TRY(pl_bundle_parse(&recorded, r->reg.crypto, r->cell.value.payload));
    if (pl_bundle_has_key(&recorded))
        return PL_OK;
    if (!pl_register_is_maker(&r->reg.by, r->cell.value.maker))
        PL_TRY(pl_bundle_distrust(&recorded, r->reg.crypto, NULL));
    return add_unfinished(out, r, &recorded, except);
}

pl_err pl_sync_add_unfinished(struct pl_bundle *out, const struct pl_sync *r)
{
    PL_TRY(add_recorded(out, r, (struct pl_span){0}));
    return add_unfinished(out, r, &r->staged, (struct pl_span){0});
}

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
    PL_TRY(add_recorded(&earlier, r, descriptor));
    for (size_t i = earlier.n; i-- > 0;)
        if (pl_sync_verify(r, pl_wr_span(&earlier.file[i].bytes)) != PL_OK)
            pl_bundle_remove(&earlier, &earlier.file[i]);
    PL_TRY(add_unfinished(&r->staged, r, &earlier, descriptor));
    PL_TRY(
        pl_bundle_put(&r->staged, r->reg.crypto, pl_store_row(PL_STORE_KEY)->suffix, descriptor));
    const pl_err e = pl_sync_finish(r);
    pl_bundle_free(&r->staged);
    PL_TRY(e);
    return pl_files_replace(r, &none, &earlier, false);
}
