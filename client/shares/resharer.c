#include "client/shares/resharer.h"
#include "client/holds/holds.h"
#include "client/vault_list/team.h"
#include "policy/rights.h"
#include "policy/team/agents.h"
#include "policy/team/builds.h"

#include <string.h>

void pl_repair_terms_set_maker(struct pl_repair_terms *t, const struct pl_roster *roster,
                               const char *maker)
{
    const struct pl_roster_member *who = pl_roster_named(roster, pl_span_str(maker));
    t->maker = maker;
    t->makers_group = pl_roster_agents_group(roster, who);
}

/* ---- Principals ------------------------------------------------------------------------------ */

/* The principals that this member can act as, which are none during a suspension. */
static uint64_t principals_of(const struct pl_repair_terms *t,
                              const struct pl_roster_member *member)
{
    uint64_t principals = pl_member_principals(t->policy, t->roster, member);
    if (t->holds && pl_hold_set_suspension(t->holds, member->name))
        return 0;
    for (size_t i = 0; i < pl_policy_principals(t->policy); i++) {
        const struct pl_principal *named = pl_policy_principal(t->policy, i);
        if (named->kind == PL_KIND_KEY && pl_roster_by_key(t->roster, named->spki_sha256) == member)
            principals |= UINT64_C(1) << i;
    }
    return principals;
}

/* The principals who may export or transfer it, unless a rule always denies that operation. */
static uint64_t allowed_to(const struct pl_policy *p, enum pl_op op)
{
    uint64_t who = 0;
    if (pl_policy_never(p) & PL_OP_BIT(op))
        return 0;
    if (op != PL_OP_EXPORT)
        return pl_policy_guard_by(p, PL_GUARD_TRANSFER);
    for (size_t i = 0; i < pl_policy_rules(p); i++) {
        const struct pl_rule_info rule = pl_policy_rule(p, i);
        if (!rule.deny && (rule.ops & PL_OP_BIT(op)))
            who |= rule.to;
    }
    return who;
}

static bool is_retired(const struct pl_repair_terms *t, size_t profile, const uint8_t *sha256)
{
    const struct pl_policy *p = t->policy;
    struct pl_build_id id;
    if (!t->holds)
        return false;
    if (!pl_profile_is_reference(p, profile))
        return pl_hold_set_stops_literal(t->holds, p, "", sha256);
    for (size_t i = 0; i < t->holds->n; i++)
        if (pl_hold_retires(&id, t->holds->at[i]) &&
            memcmp(id.sha256, sha256, sizeof(id.sha256)) == 0 &&
            strcmp(id.application, pl_policy_profile_name(p, profile)) == 0)
            return true;
    return false;
}

static bool has_build(const struct pl_repair_terms *t, const struct pl_principal *application)
{
    struct pl_candidate build;
    const struct pl_roster *lists = t->holds && t->holds->roster ? t->holds->roster : t->roster;
    for (size_t i = 0; i < pl_policy_profiles(t->policy); i++) {
        if (!(application->profiles >> i & 1))
            continue;
        if (pl_profile_is_reference(t->policy, i) && !lists->annex.n) /* the list is unknown */
            return true;
        for (size_t k = 0; pl_policy_candidate(&build, t->policy, lists, i, k); k++)
            if (!is_retired(t, i, build.sha256))
                return true;
    }
    return false;
}

/* Whether anybody can still act as one of these principals. Nothing shows that for a caller
 * outside the team, who therefore counts. */
static bool has_anybody(const struct pl_repair_terms *t, uint64_t principals)
{
    for (size_t i = 0; i < pl_policy_principals(t->policy); i++) {
        const struct pl_principal *one = pl_policy_principal(t->policy, i);
        if (!(principals >> i & 1) || one->kind == PL_KIND_MEMBER ||
            one->kind == PL_KIND_TEAM_GROUP)
            continue;
        if (one->kind != PL_KIND_TEE || has_build(t, one))
            return true;
    }
    for (size_t i = 0; i < t->roster->m.members.n; i++)
        if (principals_of(t, &t->roster->member[i]) & principals)
            return true;
    return false;
}

/* ---- Split secrets --------------------------------------------------------------------------- */

static bool is_maker(const struct pl_repair_terms *t, const struct pl_roster_member *member)
{
    if (!pl_member_creates(member))
        return false;
    return strcmp(member->name, t->maker) == 0 ||
           (t->makers_group && pl_roster_in_group(t->roster, member, pl_span_str(t->makers_group)));
}

const char *pl_find_resharer(const struct pl_repair_terms *t)
{
    const uint64_t readers = allowed_to(t->policy, PL_OP_EXPORT);
    const char *found = NULL;
    for (size_t i = 0; i < t->roster->m.members.n; i++) {
        const struct pl_roster_member *member = &t->roster->member[i];
        if ((!member->admin_bit && !is_maker(t, member)) || !(principals_of(t, member) & readers))
            continue;
        if (!found || strcmp(member->name, t->maker) == 0)
            found = member->name;
    }
    return found;
}

static bool accepts_vaults(const struct pl_policy *p)
{
    return pl_json_member(pl_policy_text(p), "vault_profiles").n > strlen("{}");
}

/* As the vaults judge it for `rebuildable` in their holdings. */
static bool can_be_rebuilt(const struct pl_repair_terms *t)
{
    static const struct pl_roster_member admin = {
        .name = "", .role = PL_API_ROLE_ADMIN, .admin_bit = 1};
    uint64_t is = pl_member_principals(t->policy, t->roster, &admin);
    if (t->roster->m.quorum == 1)
        is |= pl_policy_team_owner(t->policy, t->roster->team);
    return t->takes_cards && accepts_vaults(t->policy) &&
           (allowed_to(t->policy, PL_OP_HAND_OVER) & is) &&
           !pl_policy_guard_is_joint(t->policy, PL_GUARD_TRANSFER, is);
}

static const char *why_not_reshared(const struct pl_repair_terms *t)
{
    if (can_be_rebuilt(t))
        return NULL;
    if (pl_find_resharer(t) || (t->is_users && has_anybody(t, allowed_to(t->policy, PL_OP_EXPORT))))
        return t->is_frozen ? "it must be read to be reshared, and it is frozen; once that is "
                              "safe, have it unfrozen with `pleiad key unfreeze --key NAME`"
                            : NULL;
    if (t->is_value)
        return "it has the old format, which only its writer or an administrator who may read it "
               "can reshare; have its writer, or a new member with the same name and groups, run "
               "`pleiad kv migrate`";
    if (t->unlinkable)
        return "it is unlinkable, and neither its maker nor an administrator may read and reshare "
               "it; " PL_ALLOW_RESHARER;
    return "the vaults cannot rebuild its shares, and nobody who could reshare it may read "
           "it; " PL_ALLOW_RESHARER;
}

/* ---- Any item -------------------------------------------------------------------------------- */

const char *pl_why_unrepairable(const struct pl_repair_terms *t)
{
    const enum pl_op op = t->kind == PL_KIND_REPLICAS ? PL_OP_REPLICATE : PL_OP_HAND_OVER;
    if (t->kind == PL_KIND_SPLIT)
        return why_not_reshared(t);
    if (!has_anybody(t, allowed_to(t->policy, op)))
        return "its policy lets nobody copy it to another vault; have the quorum allow that with "
               "`pleiad policy set --key NAME`";
    if (!accepts_vaults(t->policy))
        return "its policy accepts no other vault; have the quorum add `vault_profiles` with "
               "`pleiad policy set --key NAME`";
    if (t->replicas > pl_policy_lifecycle(t->policy)->replicas)
        return "its policy allows fewer replicas than it has; have the quorum raise "
               "`lifecycle.replicas` with `pleiad policy set --key NAME`";
    return NULL;
}

pl_err pl_require_resharer(struct pl_app *app, const struct pl_anchor *anchor,
                           const struct pl_policy *p)
{
    const struct pl_roster_member *maker = pl_anchor_member(anchor, app);
    struct pl_repair_terms terms = {.policy = p, .roster = pl_anchor_roster(anchor)};
    if (!maker)
        return PL_OK;
    pl_repair_terms_set_maker(&terms, terms.roster, maker->name);
    if (pl_find_resharer(&terms))
        return PL_OK;
    pl_app_say(app,
               "nobody could repair this unlinkable secret, because its policy lets neither you "
               "nor an administrator read it; add one of you as a reader, or leave out "
               "--unlinkable",
               "");
    return PL_FAIL(CALL_ARGUMENT);
}
