/* Finding an application's templates, and the application to which a key belongs. */
#include "client/admin/admin.h"
#include "client/vault_list/agents.h"
#include "client/holds/holds.h"
#include "client/inventory/origin.h"
#include "client/records/kinds/template.h"
#include "client/vault_list/team.h"
#include "private/agent_policies.h"
#include "private/templates.h"

#include <stdio.h>
#include <string.h>

static_assert((int)PL_TEMPLATES_MAX == (int)PL_LIMIT_APPROVED_POLICIES, "a list has room for all");

/* ---- Templates ------------------------------------------------------------------------------- */

static bool is_of_application(const struct pl_roster *roster, const char *name)
{
    return strcmp(name, PL_ANNEX_POLICY) != 0 && !pl_roster_is_agents_policy(roster, name);
}

void pl_templates_list(struct pl_templates *out, struct pl_hsm *hsm)
{
    *out = (struct pl_templates){0};
    pl_hsm_lock(hsm);
    const struct pl_roster *roster = pl_anchor_roster(hsm->anchor);
    for (size_t i = 0; roster && i < roster->approved.n; i++) {
        const struct pl_api_team_policy *approved = &roster->approved.v[i];
        if (!is_of_application(roster, approved->name))
            continue;
        struct pl_template *template = &out->at[out->n++];
        (void)snprintf(template->name, sizeof(template->name), "%s", approved->name);
        memcpy(template->sha256, approved->sha256, sizeof(template->sha256));
    }
    (void)pl_hsm_unlock(hsm, PL_OK);
}

void pl_templates_free(struct pl_templates *all)
{
    for (size_t i = 0; i < all->n; i++)
        pl_policy_free(all->at[i].policy);
    all->n = 0;
}

pl_err pl_template_load(struct pl_template *template, struct pl_hsm *hsm)
{
    struct pl_register reg PL_CLEANUP(pl_register_close) = {0};
    struct pl_cell cell PL_CLEANUP(pl_cell_free) = {0};
    struct pl_template_memo memo;
    pl_hsm_enter();
    if (template->policy)
        return PL_OK;
    PL_TRY(pl_register_open(&reg, hsm, 0));
    PL_TRY(pl_template_memo_read(&memo, &reg, &cell, template->sha256));
    return memo.policy.n ? pl_policy_load(&template->policy, reg.crypto, memo.policy, NULL) : PL_OK;
}

pl_err pl_templates_offer(struct pl_templates *all, const struct pl_policy *policy)
{
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    const struct pl_span text = pl_policy_text(policy);
    PL_TRY(pl_crypto_new(&c));
    for (struct pl_template *template = all->at; template <all->at + all->n; template ++)
        if (!template->policy && pl_template_has_digest(c, text, template->sha256))
            PL_TRY(pl_policy_load(&template->policy, c, text, NULL));
    return PL_OK;
}

/* ---- Keys ------------------------------------------------------------------------------------ */

const struct pl_policy *pl_admin_policy_at(const struct pl_admin *admin, size_t i)
{
    return i < admin->update.vaults ? admin->update.at[i].was : NULL;
}

const struct pl_policy *pl_admin_next_policy_at(const struct pl_admin *admin, size_t i)
{
    return i < admin->update.vaults ? admin->update.at[i].next : NULL;
}

pl_err pl_admin_origin(struct pl_origin *out, struct pl_hsm **borrowed, struct pl_admin *a)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    PL_TRY(a->hsm ? PL_OK : pl_hsm_borrow(borrowed, a->app, a->key.anchor, NULL, 0));
    PL_TRY(pl_descriptor_read(&d, NULL, pl_span(a->key.descriptor, a->key.descriptor_bytes)));
    return pl_origin_of(out, a->hsm ? a->hsm : *borrowed, &d);
}

pl_err pl_admin_application(struct pl_admin *admin, char out[PL_TEMPLATE_NAME_SIZE])
{
    struct pl_hsm *borrowed PL_CLEANUP(pl_hsm_cleanup) = NULL;
    struct pl_origin origin;
    *out = '\0';
    pl_hsm_enter();
    PL_TRY(pl_admin_origin(&origin, &borrowed, admin));
    PL_REQUIRE(origin.described, RECOVER_FEW);
    if (pl_is_policy_name(pl_span_str(origin.approved_policy)) &&
        strcmp(origin.approved_policy, PL_UNNAMED_APPLICATION) != 0)
        memcpy(out, origin.approved_policy, PL_TEMPLATE_NAME_SIZE);
    return PL_OK;
}
