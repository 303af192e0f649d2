/* What differs when an application of a team creates a typed key. */
#include "client/creation/create.h"

pl_err pl_application_begin_key(struct pl_acting *as, struct pl_hsm_key_spec *spec,
                                struct pl_hsm *hsm)
{
    const struct pl_bytes policy = spec->grant.n ? spec->grant : spec->policy;
    char path[PL_HSM_PATH_SIZE];
    if (!policy.n || !pl_is_application(hsm->app, hsm->anchor) ||
        (!spec->descriptor && !hsm->folder))
        return PL_OK;
    if (!pl_is_template(hsm->anchor, policy)) /* it may have just been approved */
        pl_hsm_refresh_now(hsm);
    PL_TRY(spec->descriptor ? pl_hsm_join(path, spec->descriptor, "")
                            : pl_store_path(path, hsm->folder, spec->name, PL_STORE_KEY));
    PL_TRY(spec->descriptor ? PL_OK : pl_store_create(hsm->folder, false));
    PL_TRY(pl_acting_begin(as, hsm->app, hsm->anchor, policy));
    if (pl_acting_create(as, spec->name, path)) {
        spec->name = as->name;
        spec->descriptor = as->descriptor;
    } else {
        as->application[0] = '\0';
        if (pl_file_there(path))
            return pl_hsm_explain(spec->descriptor ? PL_FAIL(FILE_EXISTS) : PL_FAIL(NAME_TAKEN),
                                  "%s", path);
    }
    return pl_acting_find_existing(hsm);
}
