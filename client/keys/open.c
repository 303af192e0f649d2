/* Opening a key by its name or path: from its file, or from its team's record. */
#include "client/keys/open.h"
#include "client/creation/first_replicas.h"
#include "client/records/kinds/losses.h"
#include "private/key.h"

#include <string.h>

/* Like pl_hsm_key_find(), but looks for a name only in the folder and the team's records. */
static pl_err find_strictly(char out[static PL_HSM_PATH_SIZE], bool *out_named, struct pl_hsm *hsm,
                            const char *name_or_path)
{
    char path[PL_HSM_PATH_SIZE];
    if (strchr(name_or_path, '/'))
        return pl_hsm_key_find(out, out_named, hsm, name_or_path);
    pl_hsm_enter();
    PL_TRY(pl_hsm_check_name(name_or_path));
    PL_REQUIRE(hsm->folder, NAME_UNKNOWN);
    PL_TRY(pl_store_path(path, hsm->folder, name_or_path, PL_STORE_KEY));
    PL_TRY(pl_hsm_key_find(out, out_named, hsm, path));
    *out_named = true;
    return PL_OK;
}

pl_err pl_hsm_read_descriptor(struct pl_wr *out, char out_path[static PL_HSM_PATH_SIZE],
                              struct pl_hsm *hsm, const char *name_or_path)
{
    bool named;
    const pl_err e = find_strictly(out_path, &named, hsm, name_or_path);
    if (e == PL_OK)
        return pl_hsm_explain(pl_file_read(out, out_path, PL_DESCRIPTOR_MAX), "%s", out_path);
    out_path[0] = '\0';
    return pl_losses_explain_name(
        pl_sync_is_uncached(hsm, e) ? pl_sync_fetch(out, hsm, name_or_path) : e, hsm, name_or_path);
}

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
static pl_err open_key(struct pl_hsm_key **out, struct pl_hsm *hsm, const char *name_or_path,
                       bool strict)
{
    char path[PL_HSM_PATH_SIZE];
    bool named = false;
    *out = NULL;
    pl_err e = (strict ? find_strictly : pl_hsm_key_find)(path, &named, hsm, name_or_path);
    if (pl_sync_is_uncached(hsm, e))
        return open_recorded(out, hsm, name_or_path);
    PL_TRY(e);
    e = open_file(out, hsm, path, named ? name_or_path : NULL);
    if (e != PL_OK && pl_err_code(e) != PL_E_DESCRIPTOR_KIND && named && pl_sync_has_cache(hsm)) {
        (void)!pl_hsm_sync(hsm, name_or_path);
        e = open_file(out, hsm, path, name_or_path);
    }
    return named ? pl_explain_at(e, path) : e;
}

pl_err pl_hsm_key_open(struct pl_hsm_key **out, struct pl_hsm *hsm, const char *name_or_path)
{
    return pl_losses_explain_name(open_key(out, hsm, name_or_path, false), hsm, name_or_path);
}

pl_err pl_hsm_key_get(struct pl_hsm_key **out, struct pl_hsm *hsm, const char *name_or_path)
{
    pl_hsm_enter();
    PL_REQUIRE(out, CALL_ARGUMENT);
    *out = NULL;
    PL_REQUIRE(hsm && name_or_path, CALL_ARGUMENT);
    return pl_losses_explain_name(open_key(out, hsm, name_or_path, true), hsm, name_or_path);
}
