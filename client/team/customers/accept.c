/* A customer accepts the vault builds that the roster announces: in its anchor, and then in the
 * policy of each secret. */
#include "client/admin/access.h"
#include "client/customers/customer.h"
#include "client/team/state.h"
#include "policy/customer.h"
#include "private/cleanup.h"

#include <string.h>

static pl_err announced_builds(struct pl_wr *out, struct pl_hsm *hsm)
{
    PL_TRY(pl_customer_builds(out, pl_anchor_hosts(hsm->anchor)));
    if (pl_span_contains(pl_wr_span(out), "\"sim-") &&
        !strstr(hsm->anchor->vault_profiles, "\"sim-"))
        return pl_hsm_explain(PL_FAIL(TEAM_CHANGE),
                              "the team has announced a build on simulated hardware, which would "
                              "let it read your secrets");
    return pl_customer_check_vault_builds(hsm->app->crypto, pl_wr_span(out));
}

pl_err pl_customer_announced(struct pl_hsm_result **out, struct pl_hsm *hsm)
{
    struct pl_wr builds PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_POLICY_BYTES);
    *out = NULL;
    pl_hsm_enter();
    PL_REQUIRE(pl_anchor_is_customers(hsm->anchor), CALL_ARGUMENT);
    PL_TRY(announced_builds(&builds, hsm));
    return pl_result_of(out, &builds, 0);
}

static pl_err store_acceptance(const char *folder, struct pl_span proof, struct pl_span builds)
{
    struct pl_wr anchor PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CUSTOMER_ANCHOR_BYTES);
    struct pl_stored_anchor s PL_CLEANUP(pl_stored_anchor_free) = {0};
    PL_TRY(pl_stored_anchor_read(&s, folder));
    s.m.acceptance = proof;
    s.m.vault_profiles = builds;
    PL_TRY(pl_api_write_customer_anchor(&anchor, &s.m));
    return pl_folder_write_line(folder, PL_CUSTOMER_FILE, pl_wr_span(&anchor));
}

pl_err pl_customer_accept(struct pl_hsm *hsm, const char *builds)
{
    struct pl_wr proof PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CARRIER_MAX);
    pl_hsm_enter();
    PL_REQUIRE(hsm->app->owner && pl_anchor_is_customers(hsm->anchor), CALL_ARGUMENT);
    PL_TRY(pl_acceptance_sign(&proof, hsm->app->crypto, hsm->app->owner, hsm->anchor->team_id,
                              pl_span_str(builds)));
    return store_acceptance(hsm->folder, pl_wr_span(&proof), pl_span_str(builds));
}

/* Builds that the roster has dropped stay, so that such a change needs nobody's approval. */
static pl_err accept_in_policy(struct pl_access_edit *e)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_POLICY_BYTES);
    const struct pl_span builds = pl_span_str(e->anchor->vault_profiles);
    const struct pl_span was = pl_policy_text(e->policy);
    pl_wr_str(&e->summary, "Let the accepted vault builds hold the shares of these secrets.");
    if (pl_span_eq(pl_json_member(was, "vault_profiles"), builds))
        return PL_OK;
    PL_TRY(pl_policy_with_acceptance(&text, was, pl_span_str(e->anchor->acceptance), builds));
    pl_policy_free(e->policy);
    e->policy = NULL;
    return pl_policy_load(&e->policy, e->app->crypto, pl_wr_span(&text), NULL);
}

pl_err pl_admin_plan_acceptance(struct pl_admin *admin)
{
    PL_TRY(pl_admin_begin(admin));
    struct pl_access_edit order = {.app = admin->app, .anchor = admin->key.anchor};
    return pl_admin_leave(admin, pl_admin_plan_edit(admin, order, accept_in_policy));
}
