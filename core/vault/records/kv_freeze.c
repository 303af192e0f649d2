#include "vault/records/kv_freeze.h"
#include "policy/rights.h"
#include "policy/team/agents.h"
#include "vault/records/kv_key.h"
#include "vault/records/register.h"

#include <stdlib.h>
#include <string.h>

/* ---- The list -------------------------------------------------------------------------------- */

pl_err pl_kv_keys_reserve(struct kv_keys *keys, const struct record *r)
{
    if (!pl_is_kv_key(r) || keys->n < keys->capacity)
        return PL_OK;
    const size_t capacity = 2 * keys->n + 4;
    void *more = realloc((void *)keys->at, capacity * sizeof(const struct record *));
    PL_REQUIRE(more, NO_MEMORY);
    keys->at = (const struct record **)more;
    keys->capacity = capacity;
    return PL_OK;
}

static bool is_stopped(const struct record *r)
{
    return r && (r->state == PL_STATE_FROZEN || r->state == PL_STATE_DELETED);
}

void pl_kv_keys_replace(struct kv_keys *keys, const struct record *old, const struct record *next)
{
    old = pl_is_kv_key(old) ? old : NULL;
    next = pl_is_kv_key(next) ? next : NULL;
    if (!old && !next)
        return;
    size_t i = old ? 0 : keys->n;
    while (i < keys->n && keys->at[i] != old)
        i++;
    keys->n += !old;
    PL_ASSERT(i < keys->n && keys->n <= keys->capacity);
    keys->stopped += is_stopped(next);
    keys->stopped -= is_stopped(old);
    keys->at[i] = next;
    if (!next)
        memmove((void *)&keys->at[i], (const void *)&keys->at[i + 1],
                (--keys->n - i) * sizeof(const struct record *));
}

/* ---- The rule -------------------------------------------------------------------------------- */

static bool is_of(const struct record *r, const uint8_t policy[static 32])
{
    return memcmp(r->birth.provenance.policy, policy, sizeof(r->birth.provenance.policy)) == 0;
}

/* The OWNER of an approved policy kv.OWNER, which is an agent or a group of agents, or "". */
static const char *agent_of(const struct pl_roster *roster, const uint8_t policy[static 32])
{
    const char *name = pl_roster_template(roster, policy);
    const char *owner = name ? pl_policy_name_owner(name, "kv") : NULL;
    return owner ? owner : "";
}

/* Whether the writer's policy may have taken over the secrets of a key that has the policy `p`. */
static bool may_succeed(const struct pl_roster *roster, const struct pl_kv_writing *w,
                        const struct pl_policy *p)
{
    const uint64_t clients = pl_policy_group(p, PL_GROUP_CLIENTS);
    const char *agent = agent_of(roster, w->policy);
    bool has_group = false;
    if (!w->member || (pl_member_principals(p, roster, w->member) & clients))
        return true;
    for (size_t i = 0; i < pl_policy_principals(p); i++) {
        const struct pl_principal *client = pl_policy_principal(p, i);
        if (!(clients >> i & 1))
            continue;
        const bool is_named = client->kind == PL_KIND_MEMBER || client->kind == PL_KIND_TEAM_GROUP;
        if (is_named && pl_span_is(pl_principal_team_name(p, client), agent))
            return true;
        has_group |= client->kind != PL_KIND_MEMBER;
    }
    const char *group = pl_roster_agents_group(roster, w->member);
    return has_group && strcmp(agent, w->member->name) != 0 &&
           !(group && strcmp(agent, group) == 0);
}

static bool is_of_replaced_policy(const struct pl_vault *v, const struct record *r,
                                  const struct pl_kv_writing *w)
{
    const struct pl_roster *roster = pl_chain_head(&v->rosters);
    for (size_t i = 0; i < roster->approved.n; i++)
        if (is_of(r, roster->approved.v[i].sha256))
            return false;
    return may_succeed(roster, w, r->policy->policy);
}

static bool is_in_use(const struct record *r)
{
    return r->state == PL_STATE_ACTIVE || r->state == PL_STATE_FROZEN;
}

static bool has_successor(const struct kv_keys *keys, const struct record *deleted,
                          const uint8_t policy[static 32])
{
    for (size_t i = 0; i < keys->n; i++) {
        const struct record *r = keys->at[i];
        if (is_in_use(r) && is_of(r, policy) && r->born < deleted->last)
            return true;
    }
    return false;
}

static bool stops(const struct pl_vault *v, const struct record *r, const struct pl_kv_writing *w)
{
    if (r->state == PL_STATE_DELETED)
        return is_of(r, w->policy) && !has_successor(&v->kv_keys, r, w->policy);
    return is_in_use(r) && (r->state == PL_STATE_FROZEN || pl_copy_is_stopped(v, r)) &&
           (is_of(r, w->policy) || is_of_replaced_policy(v, r, w));
}

bool pl_kv_is_frozen(const struct pl_vault *v, const struct pl_kv_writing *w)
{
    const struct kv_keys *keys = &v->kv_keys;
    if ((!keys->stopped && !v->holds.n) || !pl_roster_takes_holds(pl_chain_head(&v->rosters)))
        return false;
    for (size_t i = 0; i < keys->n; i++)
        if (stops(v, keys->at[i], w))
            return true;
    return false;
}

const struct record *pl_kv_audited_key(const struct pl_vault *v, const struct pl_kv_writing *w)
{
    const struct record *former = NULL;
    for (size_t i = 0; i < v->kv_keys.n; i++) {
        const struct record *r = v->kv_keys.at[i];
        if (is_in_use(r) && is_of(r, w->policy))
            return r;
        if (!former && is_in_use(r) && is_of_replaced_policy(v, r, w))
            former = r;
    }
    return former;
}
