/* What a team's roster means for a policy that names the team. */
#include "policy/internal.h"
#include "policy/rights.h"
#include "policy/say.h"

#include <string.h>

static bool is_of(const struct pl_principal *pr, const uint8_t team[static 32])
{
    return pl_is_of_team(pr) && memcmp(pr->spki_sha256, team, sizeof(pr->spki_sha256)) == 0;
}

bool pl_policy_names_team(const struct pl_policy *p) { return p->names_team; }

struct pl_span pl_principal_team_name(const struct pl_policy *p, const struct pl_principal *pr)
{
    return pl_word(p, pr->words.at);
}

uint64_t pl_member_principals(const struct pl_policy *p, const struct pl_roster *r,
                              const struct pl_roster_member *who)
{
    uint64_t is = 0;
    for (unsigned i = 0; who && !who->maintains && i < p->principals; i++) {
        const struct pl_principal *pr = &p->principal[i];
        if (!is_of(pr, r->team) || pr->kind == PL_KIND_TEAM)
            continue;
        const struct pl_span name = pl_principal_team_name(p, pr);
        const bool matches = pr->kind == PL_KIND_MEMBER ? pl_span_is(name, who->name)
                                                        : pl_roster_in_group(r, who, name);
        is |= (uint64_t)matches << i;
    }
    return is;
}

static uint64_t quorum_principals(const struct pl_policy *p, const uint8_t team[static 32])
{
    uint64_t set = 0;
    for (unsigned i = 0; i < p->principals; i++)
        set |= (uint64_t)(p->principal[i].kind == PL_KIND_TEAM && is_of(&p->principal[i], team))
               << i;
    return set;
}

/* A maintainer stands for any one administrator, but only on keys that the team alone owns, and on
 * those of data owners and customers. The evaluator then limits what it may do. */
static uint64_t maintainer_principals(const struct pl_policy *p, const struct pl_roster *r)
{
    static const struct pl_roster_member anonymous = {
        .name = "", .role = PL_API_ROLE_ADMIN, .admin_bit = 1};
    const bool is_teams = pl_policy_team_owner(p, r->team) == p->group[PL_GROUP_OWNER];
    return is_teams || p->has_data_owner || p->has_customer ? pl_member_principals(p, r, &anonymous)
                                                            : 0;
}

/* As with owners, approvals alone never make the quorum: an administrator must ask. */
void pl_match_team(struct pl_facts *out, const struct pl_policy *p, const struct pl_caller *who)
{
    const struct pl_roster *r = who->roster;
    const struct pl_roster_member *member =
        who->client_spki_sha256 ? pl_roster_by_key(r, who->client_spki_sha256) : NULL;
    uint32_t admins = member ? member->admin_bit : 0;
    out->maintainer = pl_member_maintains(member);
    out->is |= out->maintainer ? maintainer_principals(p, r) : pl_member_principals(p, r, member);
    for (size_t i = 0; i < who->requests; i++) {
        member = pl_roster_by_signer(r, &who->request[i]);
        out->is |= pl_member_principals(p, r, member);
        admins |= member ? member->admin_bit : 0;
    }
    if (admins == 0)
        return;
    for (size_t i = 0; i < who->approvals && i < PL_POLICY_APPROVALS; i++) {
        member = pl_roster_by_signer(r, &who->approval[i]);
        admins |= member ? member->admin_bit : 0;
    }
    out->admins = (uint8_t)__builtin_popcount(admins);
    out->admins_needed = (uint8_t)r->m.quorum;
    out->is |= pl_roster_is_quorum(r, admins) ? quorum_principals(p, r->team) : 0;
}

uint64_t pl_policy_team_owner(const struct pl_policy *p, const uint8_t team[static 32])
{
    return quorum_principals(p, team) & p->group[PL_GROUP_OWNER];
}

bool pl_policy_is_teams_alone(const struct pl_policy *p, const uint8_t team[static 32])
{
    const uint64_t owner = pl_policy_team_owner(p, team);
    bool alone = owner != 0 && owner == p->group[PL_GROUP_OWNER];
    for (unsigned i = 0; i < p->principals; i++)
        alone = alone && is_of(&p->principal[i], team);
    for (unsigned i = 0; i < p->vault_profiles; i++)
        alone = alone && p->vault_profile[i].of_team &&
                memcmp(p->packed + p->vault_profile[i].packed_at, team, 32) == 0;
    for (unsigned g = 1; g < PL_GUARD_COUNT; g++)
        if (pl_guards[g].kind == FIELD || g == PL_GUARD_LIFECYCLE_ACTS)
            alone = alone && (pl_guard_of(p, (enum pl_guard)g).by & ~owner) == 0;
    return alone;
}

void pl_render_roster_profile(struct pl_wr *w, const struct pl_policy *p, const struct profile *one)
{
    char team[2 * PL_SHA256_BYTES + 1];
    if (one->refers) {
        pl_say(w, "any build that the team's quorum has listed for the application %s", one->name);
        return;
    }
    pl_hex(team, pl_span(p->packed + one->packed_at, PL_SHA256_BYTES));
    pl_say(w, "the vaults and builds in the roster of the team %s", team);
}
