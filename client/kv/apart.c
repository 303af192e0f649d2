/* Agents with keys of their own share mounts with other agents, but nothing that is in them.
 *
 * A mount's settings are in the record MOUNT/, which belongs to the policy of its first writer. An
 * agent that is kept apart from that policy has its settings in the record POLICY:MOUNT/ instead.
 */
#include "client/kv/wrapped.h"
#include "client/vault_list/agents.h"
#include "client/vault_list/team.h"
#include "private/agent_policies.h"
#include "private/kv_settings.h"

#include <stdio.h>
#include <string.h>

const char *pl_kv_agents_policy(const struct pl_kv *kv)
{
    const struct pl_anchor *anchor = kv->hsm->anchor;
    if (!anchor)
        return NULL;
    const char *own =
        pl_roster_kv_policy(pl_anchor_roster(anchor), pl_anchor_member(anchor, kv->hsm->app));
    if (own && kv->policy.n && !pl_kv_has_policy(kv, own))
        return NULL;
    return own;
}

bool pl_kv_policies_are_apart(const char *own, const char *other)
{
    return own && strcmp(own, other) != 0 &&
           (strcmp(other, PL_POLICY_KV) == 0 || pl_kv_policy_agent(other));
}

/* ---- Settings -------------------------------------------------------------------------------- */

bool pl_kv_has_own_settings(const struct pl_kv *kv, const char *owner)
{
    const char *own = pl_kv_agents_policy(kv);
    if (!own || !*owner || strcmp(own, owner) == 0)
        return false;
    return pl_kv_policy_agent(own) || pl_kv_policy_agent(owner);
}

bool pl_kv_own_settings(char out[static PL_KV_PATH_MAX + 1], const struct pl_kv *kv,
                        const char *mount, const char *owner)
{
    const char *own = pl_kv_agents_policy(kv);
    if (!own || !pl_kv_has_own_settings(kv, owner))
        return false;
    (void)snprintf(out, PL_KV_PATH_MAX + 1, "%s:%s", own, mount);
    return true;
}

pl_err pl_kv_settings_read(struct pl_kv_entry **out, struct pl_kv *kv, const char *mount)
{
    char own[PL_KV_PATH_MAX + 1];
    PL_TRY(pl_kv_read(out, kv, mount));
    if (!pl_kv_own_settings(own, kv, mount, (*out)->policy))
        return PL_OK;
    pl_kv_entry_free(*out);
    return pl_kv_read(out, kv, own);
}

const char *pl_kv_entry_path(const struct pl_kv_entry *entry) { return entry->path; }

/* ---- Metadata -------------------------------------------------------------------------------- */

/* The quorum may have let the caller use the other agent's key. */
pl_err pl_kv_require_visible(const struct pl_kv_entry *entry)
{
    struct pl_hsm_key *key PL_CLEANUP(pl_hsm_key_cleanup) = NULL;
    if (!entry->metadata.n || !*entry->policy ||
        !pl_kv_policies_are_apart(pl_kv_agents_policy(entry->kv), entry->policy))
        return PL_OK;
    PL_EACH_SLOT(slot, &entry->slots) {
        if (!slot->key.n)
            continue;
        const pl_err e = pl_kv_key_open(&key, entry->kv, slot->key, entry->policy);
        if (pl_err_code(e) != PL_E_DENIED)
            return e;
        break;
    }
    pl_hsm_enter();
    return pl_hsm_explain(PL_FAIL(DENIED),
                          "you may not use this path, which belongs to an agent with the policy "
                          "%s; to store a secret, choose another path, or have that agent move its "
                          "secret and run `pleiad kv delete --all %s`",
                          entry->policy, entry->path);
}
