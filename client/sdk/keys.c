/* The actions on keys: their states, policies and profiles. */
#include "client/sdk/manage.h"
#include "client/admin/profiles.h"

#include <string.h>

static pl_err described(struct pl_manage_call *c, pl_err e)
{
    return e == PL_OK ? pl_admin_describe(c->admin, &c->result) : e;
}

static struct pl_admin_options with_approvals(struct pl_bytes memory[static PL_MANAGE_LIST_MAX],
                                              const struct pl_manage_list *approvals)
{
    for (size_t i = 0; i < approvals->n; i++)
        memory[i] = pl_bytes_of(pl_span_str(approvals->text[i]));
    return (struct pl_admin_options){.approval = memory, .approvals = approvals->n, .resume = true};
}

pl_err pl_manage_key_list(struct pl_manage_call *c)
{
    struct pl_hsm_result *names PL_CLEANUP(pl_result_cleanup) = NULL;
    if (!c->hsm->folder)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "listing keys needs a folder");
    PL_TRY(pl_hsm_sync(c->hsm, NULL));
    PL_TRY(pl_hsm_folder_list(&names, c->hsm->folder));
    pl_jw_put_open(&c->json, "keys", '[');
    for (size_t i = 0; i < names->items; i++) {
        pl_jw_open(&c->json, '{');
        pl_put_text(&c->json, "name", pl_hsm_result_bytes(names->item[i], NULL));
        pl_jw_close(&c->json, '}');
    }
    pl_jw_close(&c->json, ']');
    return PL_OK;
}

pl_err pl_manage_key_descriptor(struct pl_manage_call *c)
{
    const struct pl_span text = pl_wr_span(&c->admin->descriptor);
    pl_jw_put_str(&c->json, "descriptor", text);
    pl_put_text(&c->json, "name", pl_admin_key(c->admin)->name);
    pl_put_text(&c->json, "type", pl_hsm_descriptor_type(text.p, text.n));
    return PL_OK;
}

pl_err pl_manage_key_read(struct pl_manage_call *c) { return described(c, c->row->read(c->admin)); }

pl_err pl_manage_key_change(struct pl_manage_call *c)
{
    struct pl_bytes memory[PL_MANAGE_LIST_MAX];
    const struct pl_admin_options options = with_approvals(memory, &c->in.approvals);
    return described(c, pl_admin_change(c->admin, c->row->change, &options));
}

/* ---- Policies and profiles ------------------------------------------------------------------- */

static pl_err plan_promotion(struct pl_admin *admin, const struct pl_manage_arguments *in)
{
    PL_TRY(pl_admin_plan_reviewed(admin, in->name, pl_span_of(in->document)));
    if (!in->seen || strcmp(in->seen, pl_admin_planned(admin)->becomes) == 0)
        return PL_OK;
    return pl_hsm_explain(
        PL_FAIL(POLICY_VERSION),
        "the resulting policy would differ from the reviewed one; review it again");
}

pl_err pl_manage_plan(struct pl_manage_call *c, const char *op)
{
    const struct pl_manage_arguments *in = &c->in;
    const bool replaces = strcmp(op, "update_policy") == 0, promotes = strcmp(op, "promote") == 0,
               revokes = strcmp(op, "revoke") == 0, retires = strcmp(op, "retire") == 0;
    if (replaces != (in->policy.n > 0))
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT),
                              "update_policy needs `policy`, and no other operation takes it");
    if ((promotes || revokes || retires) != (in->name != NULL))
        return pl_hsm_explain(
            PL_FAIL(CALL_ARGUMENT),
            "promote, revoke and retire need `name`, and no other operation takes it");
    if (in->document.n && !promotes)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "only promote takes `document`");
    if (replaces)
        return pl_admin_plan_policy(
            c->admin, &(struct pl_policy_spec){.policy = in->policy, .seen = in->seen});
    if (promotes)
        return plan_promotion(c->admin, in);
    if (in->seen)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "only update_policy and promote take `seen`");
    if (revokes)
        return pl_admin_plan_drop(c->admin, in->name);
    return retires ? pl_admin_plan_retire(c->admin, in->name) : PL_OK;
}

pl_err pl_manage_key_apply(struct pl_manage_call *c)
{
    struct pl_bytes memory[PL_MANAGE_LIST_MAX];
    const struct pl_admin_options options = with_approvals(memory, &c->in.approvals);
    PL_TRY(pl_manage_plan(c, c->row->op));
    return described(c, pl_admin_apply(c->admin, &options));
}

struct pl_stage_spec pl_manage_stage_spec(const struct pl_manage_arguments *in)
{
    return (struct pl_stage_spec){.app = in->app,
                                  .name = in->name,
                                  .profile = in->profile,
                                  .claim = in->claims.text,
                                  .claims = in->claims.n,
                                  .note = in->note};
}

pl_err pl_manage_profile_stage(struct pl_manage_call *c)
{
    const struct pl_stage_spec spec = pl_manage_stage_spec(&c->in);
    return described(c, pl_admin_stage(c->admin, &spec, NULL));
}

pl_err pl_manage_profile_review(struct pl_manage_call *c)
{
    return described(c, pl_manage_plan(c, "promote"));
}
