/* pl_hsm_manage(): the table of actions. docs/man/libpleiad-sdk.3 describes each row. */
#include "client/sdk/manage.h"
#include "client/hsm/verdict.h"
#include "client/keys/open.h"

#include <string.h>

enum { RESULT_BYTES = 256 << 20 };

#define KEY "key deadline_ms? "
static const struct pl_manage_row actions[] = {
    {"status", "deadline_ms?", .perform = pl_manage_status},
    {"registry.list", "url tee? measurement? label? deadline_ms?",
     .perform = pl_manage_registry_list},
    {"vault.list", "", .perform = pl_manage_vault_list},
    {"vault.status", "vault", .perform = pl_manage_vault_status},
    {"vault.call", "vault path method? body? deadline_ms?", .perform = pl_manage_vault_call},
    {"key.list", "", .perform = pl_manage_key_list},
    {"key.descriptor", KEY, .perform = pl_manage_key_descriptor},
    {"key.status", KEY, pl_manage_key_read, .read = pl_admin_status},
    {"key.freeze", KEY "approvals?", pl_manage_key_change, .change = PL_HSM_FREEZE},
    {"key.unfreeze", KEY "approvals?", pl_manage_key_change, .change = PL_HSM_UNFREEZE},
    {"key.delete", KEY "approvals?", pl_manage_key_change, .change = PL_HSM_DELETE},
    {"key.restore", KEY "approvals?", pl_manage_key_change, .change = PL_HSM_RESTORE},
    {"key.destroy", KEY "approvals?", pl_manage_key_change, .change = PL_HSM_DESTROY},
    {"policy.show", KEY, pl_manage_key_read, .read = pl_admin_read_policy},
    {"policy.set", KEY "policy seen approvals?", pl_manage_key_apply, .op = "update_policy"},
    {"profile.list", KEY, pl_manage_key_read, .read = pl_admin_read_staged},
    {"profile.stage", KEY "app name profile claims? note?", .perform = pl_manage_profile_stage},
    {"profile.review", KEY "name", .perform = pl_manage_profile_review},
    {"profile.promote", KEY "name seen document? approvals?", pl_manage_key_apply, .op = "promote"},
    {"profile.revoke", KEY "name approvals?", pl_manage_key_apply, .op = "revoke"},
    {"profile.retire", KEY "name approvals?", pl_manage_key_apply, .op = "retire"},
    {"build.list", "app?", .perform = pl_manage_build_list},
    {"build.stage", "app name profile claims? note?", .perform = pl_manage_build_stage},
    {"build.promote", "app name seen reason?", .perform = pl_manage_build_promote},
    {"build.retire", "app name", .perform = pl_manage_build_retire},
    {"approval.request", KEY "op name? policy? seen? document? requester? life_s? reason?",
     .perform = pl_manage_approval_request},
    {"approval.show", "approval", .perform = pl_manage_approval_show},
    {"approval.sign", "approval seen identity?", .perform = pl_manage_approval_sign},
    {"grant.draft", "policy? previous? state? owner? identity? name? type? life_s?",
     .perform = pl_manage_grant_draft},
    {"grant.show", "grant previous?", .perform = pl_manage_grant_show},
    {"grant.sign", "grant seen identity? assertion?", .perform = pl_manage_grant_sign},
    {"grant.apply", "grant descriptor?", .perform = pl_manage_grant_apply},
    {"audit.read", KEY "limit?", .perform = pl_manage_audit_read},
};

static const struct pl_manage_row *find_action(const char *name)
{
    for (size_t i = 0; i < sizeof(actions) / sizeof(*actions); i++)
        if (strcmp(actions[i].name, name) == 0)
            return &actions[i];
    return NULL;
}

static void end_call(struct pl_manage_call *c)
{
    pl_admin_close(c->admin);
    pl_signing_key_close(c->named);
    pl_hsm_result_free(c->result);
    pl_wr_free(&c->in.memory);
}

static pl_err open_key(struct pl_manage_call *c)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    char path[PL_HSM_PATH_SIZE];
    /* A colleague may have moved the key. Without its record, a freeze must still be sent. */
    pl_hsm_refresh(c->hsm);
    (void)!pl_hsm_sync(c->hsm, c->in.key);
    PL_TRY(pl_hsm_read_descriptor(&text, path, c->hsm, c->in.key));
    const struct pl_recover_order key = {
        .descriptor = text.p,
        .descriptor_bytes = text.n,
        .name = strchr(c->in.key, '/') ? NULL : c->in.key,
        .deadline_ms = c->in.deadline_ms ? (unsigned)c->in.deadline_ms : c->hsm->deadline_ms};
    const pl_err e = pl_admin_open_as(&c->admin, c->hsm, &key, *path ? path : NULL);
    return pl_explain_at(e, *path ? path : c->in.key);
}

/* Replaces a summary by a vault's refusal, unless another vault has done what was asked. */
static pl_err specific(pl_err e, const struct pl_admin *admin)
{
    char detail[PL_DETAIL_SIZE];
    size_t at;
    if (!admin || (pl_err_code(e) != PL_E_KEYS_SOME && pl_err_code(e) != PL_E_RECOVER_FEW))
        return e;
    for (size_t i = 0; i < admin->report.vaults; i++) {
        const struct pl_report_vault *v = &admin->report.vault[i];
        if (!v->why || v->why == PL_OK || pl_err_code(v->why) == PL_E_KEYS_PENDING)
            return e;
    }
    const pl_err cause = pl_admin_cause(&at, admin);
    if (!pl_has_declined(pl_standing_of(cause)))
        return e;
    pl_vault_detail(detail, &admin->report.vault[at]);
    return pl_hsm_explain(cause, "%s", detail);
}

pl_err pl_hsm_manage(struct pl_hsm *hsm, const char *action, struct pl_bytes arguments,
                     struct pl_hsm_result **out)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(RESULT_BYTES);
    struct pl_manage_call c PL_CLEANUP(end_call) = {.hsm = hsm, .json = pl_jw(&text)};
    pl_hsm_enter();
    PL_REQUIRE(out, CALL_ARGUMENT);
    *out = NULL;
    PL_REQUIRE(hsm && action && (arguments.p || !arguments.n), CALL_ARGUMENT);
    PL_REQUIRE(!pl_engine_is_current(hsm->engine), CALL_BLOCKING);
    c.row = find_action(action);
    if (!c.row)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT),
                              "there is no action \"%.64s\"; see libpleiad-sdk(3) for the list",
                              action);
    PL_TRY(pl_manage_read(&c.in, pl_span_of(arguments), c.row->takes));
    PL_TRY(c.in.key ? open_key(&c) : PL_OK);
    pl_jw_open(&c.json, '{');
    PL_TRY(specific(c.row->perform(&c), c.admin));
    pl_jw_close(&c.json, '}');
    if (!c.result)
        return pl_result_of(out, &text, 0);
    *out = c.result;
    c.result = NULL;
    return PL_OK;
}
