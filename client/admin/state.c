/* Freezing, unfreezing, deleting, restoring and destroying the key of a handle. */
#include "client/admin/last_known.h"
#include "client/admin/overtaken.h"
#include "client/admin/revocation.h"
#include "client/base/whole_item.h"
#include "client/custody/custody.h"
#include "client/custody/item.h"
#include "client/earlier/gate.h"

#include <string.h>

struct change {
    struct pl_admin *admin;
    enum pl_hsm_change change;
    struct pl_admin_options options;
    struct pl_recover_order approved; /* the handle's key, with the approvals */
};

/* A vault denies every request for a copy that it has destroyed. That is taken as the cause only
 * if another vault has allowed this caller the destruction. */
static bool has_made(enum pl_hsm_change change, pl_err refusal, const struct pl_report_vault *now,
                     bool allowed)
{
    static const char *const result[] = {[PL_HSM_FREEZE] = "frozen",
                                         [PL_HSM_UNFREEZE] = "active",
                                         [PL_HSM_DELETE] = "deleted",
                                         [PL_HSM_RESTORE] = "frozen"};
    const enum pl_code code = pl_err_code(refusal);
    if (change == PL_HSM_DESTROY)
        return allowed && code == PL_E_DENIED && now->why && pl_err_code(now->why) == PL_E_DENIED;
    return (code == PL_E_STATE || code == PL_E_STATEMENT_SPENT) && !now->why && !now->pending &&
           strcmp(now->state, result[change]) == 0;
}

static pl_err excuse_repetition(struct pl_admin *a, enum pl_hsm_change change)
{
    const struct pl_recover_order order = pl_admin_order(a, NULL);
    bool allowed = false;
    a->step.vaults = 0;
    (void)!pl_keys_status(a->app, &order, &a->step); /* the rows have its errors */
    for (size_t i = 0; i < a->report.vaults; i++)
        allowed |= !a->report.vault[i].why;
    for (size_t i = 0; i < a->step.vaults; i++) {
        struct pl_report_vault *v = &a->report.vault[i];
        if (!v->why || !has_made(change, v->why, &a->step.vault[i], allowed))
            continue;
        *v = a->step.vault[i];
        v->why = NULL;
    }
    return pl_admin_all_done(a);
}

static pl_err send_change(void *arg)
{
    static pl_err (*const act[])(struct pl_app *, const struct pl_recover_order *,
                                 struct pl_report *) = {
        [PL_HSM_FREEZE] = pl_keys_freeze,   [PL_HSM_UNFREEZE] = pl_keys_unfreeze,
        [PL_HSM_DELETE] = pl_keys_delete,   [PL_HSM_RESTORE] = pl_keys_restore,
        [PL_HSM_DESTROY] = pl_keys_destroy,
    };
    const struct change *c = arg;
    PL_TRY(pl_admin_begin(c->admin));
    const struct pl_recover_order order = pl_admin_order(c->admin, &c->options);
    pl_mean_whole_item(pl_is_whole_item(c->admin->path, &order));
    pl_err e = act[c->change](c->admin->app, &order, &c->admin->report);
    pl_mean_whole_item(false);
    const bool may_repeat = c->change == PL_HSM_DELETE && pl_err_code(e) == PL_E_KEYS_SOME;
    if (may_repeat && pl_admin_revoke_if_deleted(c->admin, &c->options) != PL_OK)
        return pl_admin_leave(c->admin, e);
    if (c->options.resume && pl_err_code(e) == PL_E_KEYS_SOME)
        e = excuse_repetition(c->admin, c->change);
    return pl_admin_leave(c->admin, e);
}

static pl_err reload_descriptor(void *arg)
{
    struct change *c = arg;
    PL_TRY(pl_admin_begin(c->admin));
    PL_TRY(pl_admin_leave(c->admin, pl_admin_take_descriptor(c->admin)));
    c->approved.descriptor = c->admin->key.descriptor;
    c->approved.descriptor_bytes = c->admin->key.descriptor_bytes;
    return PL_OK;
}

pl_err pl_admin_change(struct pl_admin *admin, enum pl_hsm_change change,
                       const struct pl_admin_options *options)
{
    struct pl_hsm *borrowed PL_CLEANUP(pl_hsm_cleanup) = NULL;
    struct change c = {.admin = admin, .change = change};
    struct pl_warning warning = {};
    const struct pl_recover_order *key = &admin->key;
    pl_hsm_enter();
    PL_REQUIRE(change >= PL_HSM_FREEZE && change <= PL_HSM_DESTROY, CALL_ARGUMENT);
    c.options = PL_OR_DEFAULTS(options);
    PL_TRY(pl_admin_begin(admin));
    PL_TRY(pl_admin_leave(admin, PL_OK));
    if (!admin->hsm)
        PL_TRY(pl_hsm_borrow(&borrowed, admin->app, key->anchor, key->place,
                             key->places < PL_VAULTS_MAX ? key->places : PL_VAULTS_MAX));
    struct pl_hsm *hsm = borrowed ? borrowed : admin->hsm;
    if (change != PL_HSM_FREEZE)
        PL_TRY(pl_hsm_require_protected(hsm));
    PL_TRY(pl_admin_check_approvals(admin, hsm, c.options.approval, c.options.approvals));
    c.approved = *key;
    c.approved.approval = c.options.approval;
    c.approved.approvals = c.options.approvals;
    const struct pl_state_order order = {.key = &c.approved,
                                         .path = admin->path,
                                         .change = change,
                                         .as = c.options.client_key ? PL_AS_CALLER : PL_AS_OWNER,
                                         .send = send_change,
                                         .reload = reload_descriptor,
                                         .arg = &c,
                                         .report = &admin->report};
    const pl_err e = pl_custody_change_state(&warning, hsm, &order);
    return pl_warning_publish(&warning, pl_admin_save_state(admin, change, e));
}
