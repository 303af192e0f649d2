/* Opening a key by its name or path: from its file, or from its team's record. */
#include "client/custody/custody.h"

static pl_err open_file(struct pl_hsm_key **out, struct pl_hsm *hsm, const char *path,
                        const char *name)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    PL_TRY(pl_file_read(&text, path, PL_DESCRIPTOR_MAX));
    PL_TRY(pl_hsm_key_load(out, hsm, text.p, text.n, name));
    pl_hsm_key_watch(*out, path);
    pl_custody_inform(*out);
    return PL_OK;
}

static pl_err open_recorded(struct pl_hsm_key **out, struct pl_hsm *hsm, const char *name)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    PL_TRY(pl_sync_fetch(&text, hsm, name));
    PL_TRY(pl_hsm_key_load(out, hsm, text.p, text.n, name));
    (*out)->fetched = true;
    return PL_OK;
}

/* A damaged file in a team's folder is fetched again. */
pl_err pl_hsm_key_open(struct pl_hsm_key **out, struct pl_hsm *hsm, const char *name_or_path)
{
    char path[PL_HSM_PATH_SIZE];
    bool named;
    *out = NULL;
    pl_err e = pl_hsm_key_find(path, &named, hsm, name_or_path);
    if (pl_sync_is_uncached(hsm, e))
        return open_recorded(out, hsm, name_or_path);
    PL_TRY(e);
    e = open_file(out, hsm, path, named ? name_or_path : NULL);
    if (e != PL_OK && pl_err_code(e) != PL_E_DESCRIPTOR_KIND && named && pl_sync_has_cache(hsm)) {
        (void)!pl_hsm_sync(hsm, name_or_path);
        e = open_file(out, hsm, path, name_or_path);
    }
    return named ? pl_hsm_explain(e, "%s%s%s", path, *pl_hsm_detail() ? ": " : "", pl_hsm_detail())
                 : e;
}
