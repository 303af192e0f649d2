#include "client/vault_list/recoverable.h"
#include "client/change.h"
#include "client/vault_list/team.h"
#include "policy/data_owner.h"

#include <string.h>

static bool is_teams_alone(const struct pl_roster *roster, struct pl_span policy)
{
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    struct pl_policy *p PL_CLEANUP(pl_policy_cleanup) = NULL;
    return pl_crypto_new(&c) == PL_OK && pl_policy_load(&p, c, policy, NULL) == PL_OK &&
           !pl_policy_data_owner(p) && !pl_policy_lifecycle(p)->sealed &&
           pl_policy_team_owner(p, roster->team) == pl_policy_group(p, PL_GROUP_OWNER);
}

static bool has_teams_profile(struct pl_span profiles)
{
    struct pl_span name, profile;
    struct pl_json j;
    pl_json_init(&j, profiles);
    for (pl_json_object(&j); pl_json_key(&j, &name) && pl_json_raw(&j, &profile);)
        if (pl_json_member(profile, "team").n)
            return true;
    return false;
}

/* A policy without vault profiles gets the team's when its key is created. */
bool pl_policy_forgets_backups(const struct pl_roster *roster, struct pl_span policy)
{
    const struct pl_span lifecycle = pl_json_member(policy, "lifecycle");
    const struct pl_span profiles = pl_json_member(policy, "vault_profiles");
    if (!roster || !roster->m.custodians.n || pl_json_member(lifecycle, "recoverable").n)
        return false;
    const bool trusts_team = pl_json_member(lifecycle, "unlock").n || profiles.n <= strlen("{}") ||
                             has_teams_profile(profiles);
    return trusts_team && is_teams_alone(roster, policy);
}

pl_err pl_policy_with_backups(struct pl_wr *out, struct pl_span policy)
{
    struct pl_wr lifecycle PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_POLICY_BYTES);
    PL_TRY(pl_json_with(&lifecycle, pl_json_member(policy, "lifecycle"), "recoverable",
                        PL_LIT("true")));
    return pl_json_with(out, policy, "lifecycle", pl_wr_span(&lifecycle));
}
