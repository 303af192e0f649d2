/* What a change of policy must consider for a threshold key. */
#include "client/change.h"
#include "client/lifecycle/lifecycle.h"

#include <string.h>

static bool is_joint(const struct pl_admin *a)
{
    const char *type = pl_hsm_descriptor_type(a->key.descriptor, a->key.descriptor_bytes);
    return a->info.k > 1 && type && strcmp(type, pl_key_type_word(PL_KEY_RAW_SHARE)) != 0;
}

pl_err pl_admin_keep_profiles(struct pl_wr *out, const struct pl_admin *a, struct pl_span policy)
{
    struct pl_span profiles = {0};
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
    const struct pl_api_descriptor *d = &reply->key->d.m;
    struct pl_api_key key;
    PL_TRY(pl_api_read_key(&key, &reply->in));
    bool same = key.members.n == d->vaults.n;
    for (size_t i = 0; same && i < d->vaults.n; i++)
        same = pl_span_eq(key.members.v[i], PL_ARR(d->vaults.v[i].vault_id));
    *(unsigned *)reply->ask->user += !same;
    return PL_OK;
}

/* It takes the word of k vaults, so that a faulty one cannot hold up a change. */
pl_err pl_admin_check_members(struct pl_admin *a)
{
    unsigned outdated = 0;
    const struct pl_ask ask = {
        .method = "GET", .rest = "?copies", .take = count_outdated, .user = &outdated};
    PL_TRY(is_joint(a) ? pl_admin_ask(a, &ask, NULL) : PL_OK);
    if (outdated < a->info.k || !is_joint(a))
        return PL_OK;
    pl_app_say(a->app, "",
               "the key has other members than this descriptor names, so nothing was changed; use "
               "the newest descriptor, or run `pleiad repair` on this one");
    return PL_FAIL(NOT_A_MEMBER);
}
