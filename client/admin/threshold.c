/* What a new policy inherits from the present one, if it omits it. */
#include "client/change.h"
#include "client/admin/admin.h"
#include "client/vault_list/recoverable.h"
#include "client/vault_list/team.h"

static bool is_joint(const struct pl_admin *a)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    const struct pl_span text = pl_span(a->key.descriptor, a->key.descriptor_bytes);
    return pl_descriptor_read(&d, NULL, text) == PL_OK && pl_descriptor_is_joint(&d);
}

/* Returns whether the policy would take a team's key out of the backups without saying so. */
static bool drops_backups(const struct pl_admin *a, struct pl_span policy)
{
    struct pl_wr filled PL_CLEANUP(pl_wr_free) = pl_wr_heap((size_t)2 * PL_POLICY_BYTES);
    const struct pl_roster *roster = pl_anchor_roster(a->key.anchor);
    bool is_recoverable = false;
    for (size_t i = 0; i < a->update.vaults; i++)
        if (a->update.at[i].was)
            is_recoverable |= pl_policy_lifecycle(a->update.at[i].was)->recoverable;
    return roster && is_recoverable && pl_team_fill(&filled, policy, roster->team) == PL_OK &&
           pl_policy_forgets_backups(roster, pl_wr_span(&filled));
}

pl_err pl_admin_keep_profiles(struct pl_wr *out, const struct pl_admin *a, struct pl_span policy)
{
    struct pl_wr saved PL_CLEANUP(pl_wr_free) = pl_wr_heap((size_t)2 * PL_POLICY_BYTES);
    struct pl_span profiles = {0};
    if (drops_backups(a, policy)) {
        PL_TRY(pl_policy_with_backups(&saved, policy));
        policy = pl_wr_span(&saved);
    }
    for (size_t i = 0; !profiles.n && i < a->update.vaults; i++)
        if (a->update.at[i].was)
            profiles = pl_json_member(pl_policy_text(a->update.at[i].was), "vault_profiles");
    /* What is wrong with a file is reported when it is loaded. */
    if (is_joint(a) && profiles.n && !pl_json_member(policy, "vault_profiles").n &&
        pl_json_with(out, policy, "vault_profiles", profiles) == PL_OK)
        return PL_OK;
    pl_wr_free(out);
    *out = pl_wr_heap(policy.n);
    pl_wr_bytes(out, policy);
    return pl_wr_end(out);
}

static pl_err count_outdated(struct pl_reply *reply)
{
    struct pl_api_key key;
    PL_TRY(pl_api_read_key(&key, &reply->in));
    *(unsigned *)reply->ask->user += !pl_descriptor_lists(&reply->key->d.m, key.members);
    return PL_OK;
}

/* It takes the word of k vaults, so that a faulty one cannot hold up a change. */
pl_err pl_admin_check_members(struct pl_admin *a)
{
    unsigned outdated = 0;
    const struct pl_ask ask = {
        .method = "GET", .rest = "?copies", .take = count_outdated, .user = &outdated};
    if (!is_joint(a))
        return PL_OK;
    PL_TRY(pl_admin_ask(a, &ask, NULL));
    if (outdated < a->info.k)
        return PL_OK;
    return pl_admin_refuse(
        a->app, PL_FAIL(NOT_A_MEMBER),
        "the key has other members than this descriptor names, so nothing was changed; use "
        "the newest descriptor, or run `pleiad repair` on this one");
}
