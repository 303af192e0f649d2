/* The approved policies of a team's next roster. A name can have several, of which the last is the
 * newest. */
#include "client/vault_list/recoverable.h"
#include "client/approvals/approval.h"
#include "client/vault_list/agents.h"
#include "client/records/kinds/template.h"
#include "client/team/documents.h"
#include "policy/team/annex.h"
#include "policy/change.h"
#include "policy/data_owner.h"
#include "private/agent_policies.h"
#include "private/new_name.h"
#include "private/templates.h"

#include <stdio.h>
#include <string.h>

static pl_err refuse(const char *cause, const char *name)
{
    return pl_hsm_explain(PL_FAIL(TEAM_CHANGE), "%s%s%.64s", cause, *name ? ": " : "", name);
}

static pl_err check_name(const char *name)
{
    return strcmp(name, PL_ANNEX_POLICY) == 0
               ? refuse("this name is reserved for the roster's annex", name)
               : PL_OK;
}

/* Loads a policy that the team can approve, and gives the entry its digest. */
static pl_err load(struct pl_policy **out, struct pl_api_team_policy *entry,
                   const struct pl_team *team, struct pl_bytes template)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap((size_t)2 * PL_POLICY_BYTES);
    struct pl_refusal why = {0};
    PL_TRY(pl_team_fill(&text, pl_without_bom(pl_span_of(template)), team->info.id));
    pl_err e = pl_policy_load(out, team->app->crypto, pl_wr_span(&text), &why);
    if (e == PL_OK)
        e = pl_policy_check_new(*out, NULL, UINT64_MAX, &why);
    PL_TRY(pl_hsm_explain(e, "policy at %s: %s", why.pointer, why.text));
    const struct pl_policy *p = *out;
    const struct pl_data_owner *users = pl_policy_data_owner(p);
    if (users && (users->serial || memcmp(users->team, team->info.id, PL_ID_BYTES) != 0))
        return refuse("this is a data owner's grant, or another team's template", "");
    if (!users && pl_policy_team_owner(p, team->info.id) != pl_policy_group(p, PL_GROUP_OWNER))
        return refuse("the team must be the policy's only owner", "");
    if (pl_policy_forgets_backups(pl_anchor_roster(team->anchor), pl_wr_span(&text)))
        return refuse("no backup would have this policy's keys; set lifecycle.recoverable to true, "
                      "or to false if you want that",
                      "");
    return pl_policy_common(team->app->crypto, entry->sha256, pl_policy_text(p));
}

/* The new policy takes the place of the first old one. The order matters, because a policy that has
 * several names counts under the last. */
pl_err pl_team_change_policy(struct pl_team *team, const struct pl_team_change *c)
{
    struct pl_policy *p PL_CLEANUP(pl_policy_cleanup) = NULL;
    struct pl_api_team_policy entry = {.name = c->policy_name};
    const size_t n = pl_team_draft_policies(team).n;
    size_t first = n;
    PL_TRY(check_name(entry.name));
    PL_TRY(c->remove ? PL_OK : load(&p, &entry, team, c->policy));
    for (size_t i = n; i-- > 0;)
        if (strcmp(pl_team_draft_policies(team).v[i].name, entry.name) == 0) {
            first = i;
            PL_TRY(pl_team_draft_withdrawal(team, i));
        }
    if (p && first == n)
        PL_TRY(pl_check_new_name(entry.name));
    if (p)
        return pl_team_draft_policy(team, first, &entry, pl_policy_text(p));
    return first < n ? PL_OK : refuse("the team has approved no such policy", entry.name);
}

pl_err pl_team_add_template(struct pl_team *team, const char *name, struct pl_bytes policy)
{
    struct pl_policy *p PL_CLEANUP(pl_policy_cleanup) = NULL;
    struct pl_api_team_policy entry = {.name = name};
    pl_hsm_enter();
    PL_TRY(pl_team_require_annex(team));
    const struct pl_approved_policies all = pl_team_draft_policies(team);
    size_t at = all.n;
    PL_TRY(check_name(name));
    PL_TRY(load(&p, &entry, team, policy));
    for (size_t i = 0; i < all.n; i++) {
        if (strcmp(all.v[i].name, name) != 0)
            continue;
        if (memcmp(all.v[i].sha256, entry.sha256, sizeof(entry.sha256)) == 0)
            return PL_OK;
        at = i + 1;
    }
    return pl_team_draft_policy(team, at, &entry, pl_policy_text(p));
}

/* ---- In the present roster ------------------------------------------------------------------- */

bool pl_team_approved(const struct pl_team *team, size_t i, struct pl_template *out)
{
    const struct pl_roster *r = pl_anchor_roster(team->anchor);
    size_t annex = 0;
    while (annex < r->approved.n && strcmp(r->approved.v[annex].name, PL_ANNEX_POLICY) != 0)
        annex++;
    i += i >= annex;
    if (i >= r->approved.n)
        return false;
    *out = (struct pl_template){0};
    (void)snprintf(out->name, sizeof(out->name), "%s", r->approved.v[i].name);
    memcpy(out->sha256, r->approved.v[i].sha256, sizeof(out->sha256));
    return true;
}

size_t pl_team_versions_of(const struct pl_team *team, const char *name)
{
    return pl_approved_count(pl_anchor_roster(team->anchor)->approved, name);
}

pl_err pl_team_require_policies(const struct pl_team *team)
{
    return pl_roster_lacks_policies(pl_anchor_roster(team->anchor)) ? pl_team_require_annex(team)
                                                                    : PL_OK;
}

/* ---- Their texts ----------------------------------------------------------------------------- */

/* Whether the roster approves this document, other than as an agents' policy. */
static bool is_template(struct pl_crypto *c, const struct pl_roster *r, struct pl_span document)
{
    uint8_t digest[PL_SHA256_BYTES];
    if (pl_policy_common(c, digest, document) != PL_OK)
        return false;
    for (size_t i = 0; i < r->approved.n; i++) {
        const struct pl_api_team_policy *entry = &r->approved.v[i];
        if (memcmp(entry->sha256, digest, sizeof(digest)) == 0 &&
            !pl_roster_is_agents_policy(r, entry->name))
            return true;
    }
    return false;
}

static pl_err store(const struct pl_team *team, struct pl_span text)
{
    struct pl_hsm *hsm PL_CLEANUP(pl_hsm_cleanup) = NULL;
    struct pl_register reg PL_CLEANUP(pl_register_close) = {0};
    PL_TRY(pl_hsm_open(&hsm, &PL_HSM_CONFIG(.folder = team->folder, .as_owner = true)));
    if (!pl_member_creates(pl_anchor_member(hsm->anchor, hsm->app)))
        return PL_OK;
    PL_TRY(pl_register_open(&reg, hsm, 0));
    return reg.by.creator ? pl_template_memo_keep(&reg, text) : PL_OK;
}

pl_err pl_team_share_templates(const struct pl_team *team, const struct pl_approval *request)
{
    const struct pl_roster_request *r = &request->content->roster;
    const struct pl_roster *now = pl_anchor_roster(team->anchor);
    pl_hsm_enter();
    if (!r->next || !now->m.vaults.n)
        return PL_OK;
    for (size_t i = 0; i < r->m.policies.n; i++)
        if (is_template(team->app->crypto, r->next, r->m.policies.v[i]))
            PL_TRY(store(team, r->m.policies.v[i]));
    return PL_OK;
}
