/* The functions of private/deletions.h that change a key or its record. */
#include "client/admin/admin.h"
#include "client/keys/keys.h"
#include "client/records/kinds/deleted.h"
#include "client/records/kinds/naming.h"
#include "client/records/sync/sync.h"
#include "client/vault_list/team.h"
#include "private/deletions.h"

/* Whether the caller writes a team's records. */
static bool keeps_memos(struct pl_hsm *hsm)
{
    if (!pl_sync_has_cache(hsm))
        return false;
    pl_hsm_lock(hsm);
    const bool creates = pl_member_creates(pl_anchor_member(hsm->anchor, hsm->app));
    (void)pl_hsm_unlock(hsm, PL_OK);
    return creates;
}

pl_err pl_hsm_key_delete_all(struct pl_hsm_key *key)
{
    struct pl_admin *admin PL_CLEANUP(pl_admin_cleanup) = NULL;
    pl_hsm_enter();
    PL_REQUIRE(!pl_engine_is_current(key->hsm->engine), CALL_BLOCKING);
    const bool keeps = keeps_memos(key->hsm);
    const struct pl_recover_order order = pl_hsm_order(key, &PL_HSM_OPTIONS());
    PL_TRY(pl_admin_open_as(&admin, key->hsm, &order, key->path));
    const pl_err e = pl_admin_change(
        admin, PL_HSM_DELETE, &(struct pl_admin_options){.client_key = true, .resume = true});
    PL_TRY(pl_first_failure(e, pl_admin_report(admin)));
    const pl_err kept = keeps ? pl_deleted_keep(key->hsm, pl_wr_span(&admin->descriptor)) : PL_OK;
    /* Deleting keys is how a creator makes room, and its folder keeps the files too. */
    return pl_err_code(kept) == PL_E_RECORDS_FULL ? PL_OK : kept;
}

pl_err pl_hsm_regain_name(bool *out_named, struct pl_hsm *hsm, const struct pl_admin *restored)
{
    const struct pl_span descriptor =
        pl_span(restored->key.descriptor, restored->key.descriptor_bytes);
    *out_named = false;
    pl_hsm_enter();
    return keeps_memos(hsm) ? pl_name_give_back(out_named, hsm, descriptor) : PL_OK;
}
