/* What a roster changes, as its signers read it. Sentences explain the paths in `explained`, and
 * every other difference between the two documents is printed as it is. */
#include "client/approvals/roster_page.h"
#include "client/approvals/summary_policy.h"
#include "client/records/kinds/followers.h"
#include "client/vault_list/agents.h"
#include "client/vault_list/team.h"
#include "policy/team/annex.h"
#include "policy/team/closing.h"
#include "policy/team/withdrawn.h"
#include "private/agent_policies.h"
#include "policy/backup/backup.h"
#include "policy/team/builds.h"
#include "policy/change.h"

#include <stdio.h>
#include <string.h>

enum { PLAIN_BYTES = 64 << 20 };

static struct pl_hex32 digest_of(const struct page *p, struct pl_span bytes)
{
    return pl_display_digest(p->w, p->c, bytes);
}

/* ---- People ---------------------------------------------------------------------------------- */

static const char *role_text(const struct pl_roster *r, const char *name)
{
    const struct pl_roster_member *who = pl_roster_named(r, pl_span_str(name));
    const enum pl_api_role role = who->role;
    if (who->maintains)
        return "a maintainer, who repairs, backs up and inspects all keys but uses none";
    return role == PL_API_ROLE_ADMIN     ? "an ADMINISTRATOR"
           : role == PL_API_ROLE_CREATOR ? "a creator of keys"
                                         : "a user";
}

/* Whether the plain summary calls this member a new agent. */
static bool is_new_agent(const struct page *p, struct pl_span name)
{
    const struct pl_roster_member *who = pl_roster_named(p->is, name);
    return pl_is_plain(p) && who && who->role == PL_API_ROLE_CREATOR &&
           !pl_roster_named(p->was, name) && pl_roster_is_agent(p->is, who);
}

static void note_member(const struct page *p, const struct pl_api_team_member *was,
                        const struct pl_api_team_member *is)
{
    if (is->role == PL_API_ROLE_ADMIN && (!was || was->role != is->role))
        pl_note_aim(p, PL_AIM_ADMIN, is->name);
    else if (!was)
        pl_note_aim(p, is_new_agent(p, pl_span_str(is->name)) ? PL_AIM_AGENT : PL_AIM_MEMBER,
                    is->name);
    else if (strcmp(role_text(p->was, is->name), role_text(p->is, is->name)) != 0)
        pl_note_aim(p, PL_AIM_ROLE, is->name);
    if (was && !pl_span_eq(was->key, is->key))
        pl_note_aim(p, PL_AIM_KEY, is->name);
}

static void tell_newcomer(const struct page *p, const char *name)
{
    const struct pl_roster_member *who = pl_roster_named(p->is, pl_span_str(name));
    const char *owner =
        is_new_agent(p, pl_span_str(name)) ? pl_roster_keys_owner(p->is, who) : NULL;
    if (owner && strcmp(owner, name) != 0)
        pl_display_line(p->w,
                        "Add %s as an agent that shares ALL keys and secrets of the group %s.",
                        name, owner);
    else
        pl_display_line(p->w, "Add %s as %s.", name,
                        owner ? "an agent that creates keys of its own" : role_text(p->is, name));
}

static void tell_member(const struct page *p, const struct pl_api_team_member *is)
{
    const struct pl_api_team_member *was = pl_roster_entry(p->was, is->name);
    note_member(p, was, is);
    if (!was)
        tell_newcomer(p, is->name);
    else if (strcmp(role_text(p->was, is->name), role_text(p->is, is->name)) != 0)
        pl_display_line(p->w, "Make %s %s instead of %s.", is->name, role_text(p->is, is->name),
                        role_text(p->was, is->name));
    if (was && was->has_key && !pl_span_eq(was->key, is->key))
        pl_display_line(p->w, "Withdraw %s's key %s.", is->name, digest_of(p, was->key).text);
    if (is->has_key && (!was || !pl_span_eq(was->key, is->key)))
        pl_display_line(p->w, "Accept the key %s as %s.", digest_of(p, is->key).text, is->name);
}

static void tell_passkeys(const struct page *p, const struct pl_roster *of,
                          const struct pl_roster *other, const char *verb)
{
    for (size_t i = 0; i < of->m.passkeys.n; i++) {
        const struct pl_api_team_passkey *k = &of->m.passkeys.v[i];
        if (pl_roster_has_passkey(other, k))
            continue;
        pl_note_aim(p, of == p->is ? PL_AIM_PASSKEY : PL_AIM_DROP_PASSKEY, k->member);
        pl_display_line(p->w, "%s %s's passkey %.16s for %s, at", verb, k->member,
                        digest_of(p, k->public_key).text, k->rp_id);
        for (size_t n = 0; n < k->origins.n; n++) {
            pl_wr_u8(p->w, ' ');
            pl_display_text(p->w, k->origins.v[n]);
        }
        pl_wr_u8(p->w, '.');
        pl_display_line(p->w, "    Its credential id has the digest %.16s.",
                        digest_of(p, k->credential_id).text);
    }
}

/* Whether another line of the plain summary implies that this member joins or leaves the group. */
static bool is_implied(const struct page *p, const char *group, struct pl_span name, bool adds)
{
    const struct pl_roster_member *who = pl_roster_named(p->is, name);
    if (!pl_is_plain(p))
        return false;
    if (!adds)
        return !who;
    if (strcmp(group, PL_GROUP_MAINTAINERS) == 0)
        return pl_member_maintains(who) && !pl_member_maintains(pl_roster_named(p->was, name));
    return is_new_agent(p, name) && (strcmp(group, PL_GROUP_AGENTS) == 0 ||
                                     strcmp(group, pl_roster_keys_owner(p->is, who)) == 0);
}

static void tell_group_itself(const struct page *p, const char *name, bool adds)
{
    if (strcmp(name, PL_GROUP_AWAITING) != 0) {
        pl_display_line(p->w, "%s the group %s.", adds ? "Add" : "Remove", name);
        pl_note_aim(p, PL_AIM_GROUP, name);
    } else if (adds) {
        pl_display_line(p->w, "Have agents and creators WAIT until the quorum confirms a restore.");
        pl_note_aim(p, PL_AIM_BEGIN_RESTORE, NULL);
    } else {
        pl_display_line(p->w,
                        "End the wait for a restore, so that every missing name counts as unused.");
        if (!pl_roster_request_confirms(p->request, false))
            pl_note_aim(p, PL_AIM_END_WAIT, NULL);
    }
}

/* Whether this is the group of a restore's report, which pl_display_report() explains. The plain
 * summary also requires that a new one has only those members who must follow a restore. */
static bool is_reports_group(const struct page *p, const struct pl_roster *of,
                             const struct pl_api_team_group *group)
{
    if (!p->brief || group != pl_restore_group(of))
        return false;
    for (size_t i = 0; pl_is_plain(p) && of == p->is && i < of->m.members.n; i++)
        if (pl_roster_in_group(of, &of->member[i], pl_span_str(group->name)) &&
            !pl_member_must_follow(of, i))
            return false;
    return true;
}

static void tell_group(const struct page *p, const struct pl_api_team_group *group,
                       const struct pl_roster *other, bool adds)
{
    const struct pl_span name = pl_span_str(group->name);
    bool all_are_implied = group->members.n > 0;
    for (size_t i = 0; i < group->members.n; i++)
        all_are_implied &= adds && is_implied(p, group->name, group->members.v[i], adds);
    if (!pl_roster_has_group(other, name) && !all_are_implied)
        tell_group_itself(p, group->name, adds);
    for (size_t i = 0; i < group->members.n; i++) {
        const struct pl_span who = group->members.v[i];
        if (pl_roster_in_group(other, pl_roster_named(other, who), name) ||
            is_implied(p, group->name, who, adds))
            continue;
        pl_display_line(p->w, adds ? "Add %.*s to the group %s." : "Remove %.*s from the group %s.",
                        (int)who.n, (const char *)who.p, group->name);
        pl_note_aim(p, PL_AIM_GROUP, group->name);
    }
}

static void tell_groups(const struct page *p, const struct pl_roster *of,
                        const struct pl_roster *other, bool adds)
{
    for (size_t g = 0; g < of->m.groups.n; g++) {
        const struct pl_api_team_group *group = &of->m.groups.v[g];
        if (pl_roster_has_group(other, pl_span_str(group->name)) || !is_reports_group(p, of, group))
            tell_group(p, group, other, adds);
    }
}

static void tell_people(const struct page *p)
{
    for (size_t i = 0; i < p->was->m.members.n; i++) {
        const char *name = p->was->member[i].name;
        if (pl_roster_entry(p->is, name))
            continue;
        pl_display_line(p->w, "Remove %s, %s.", name, role_text(p->was, name));
        const char *owner = pl_roster_keys_owner(p->was, &p->was->member[i]);
        if (owner && strcmp(owner, name) == 0)
            pl_display_line(p->w, "Nobody can then use the keys and KV secrets of that agent, "
                                  "unless the quorum gives them another agent's policies.");
        pl_note_aim(p, PL_AIM_DROP_MEMBER, name);
    }
    for (size_t i = 0; i < p->is->m.members.n; i++)
        tell_member(p, &p->is->m.members.v[i]);
    tell_passkeys(p, p->was, p->is, "Withdraw");
    tell_passkeys(p, p->is, p->was, "Accept");
    tell_groups(p, p->was, p->is, false);
    tell_groups(p, p->is, p->was, true);
    if (p->was->m.quorum != p->is->m.quorum)
        pl_note_aim(p, PL_AIM_QUORUM, NULL);
    if (!p->was->m.quorum)
        pl_display_line(p->w, "Require a QUORUM of %u of the administrators.",
                        (unsigned)p->is->m.quorum);
    else if (p->was->m.quorum != p->is->m.quorum)
        pl_display_line(p->w, "Change the QUORUM of administrators from %u to %u.",
                        (unsigned)p->was->m.quorum, (unsigned)p->is->m.quorum);
}

/* ---- Documents ------------------------------------------------------------------------------- */

static bool has_policy(const struct pl_roster *r, const struct pl_api_team_policy *one)
{
    return pl_approved_find(r->approved, one) < r->approved.n;
}

/* How many policies of this name the roster keeps from the other one. */
static size_t count_kept(const struct pl_roster *r, const struct pl_roster *other, const char *name)
{
    size_t n = 0;
    for (size_t i = 0; i < r->approved.n; i++)
        n += strcmp(r->approved.v[i].name, name) == 0 && has_policy(other, &r->approved.v[i]);
    return n;
}

static pl_err tell_policy_text(const struct page *p, const struct pl_policy *policy)
{
    if (pl_is_plain(p)) {
        pl_spell_out_policy(p->w, policy);
        return PL_OK;
    }
    if (p->brief) {
        pl_summarise_policy(p->w, policy, p->is);
        return PL_OK;
    }
    pl_wr_u8(p->w, '\n');
    PL_TRY(pl_policy_render(p->w, policy));
    p->w->n--;
    return PL_OK;
}

/* `digests` has those of the request's first documents, and gains the others as they are needed. */
static pl_err tell_policy(const struct page *p, const struct pl_api_team_policy *one,
                          struct pl_wr *digests)
{
    struct pl_policy *policy PL_CLEANUP(pl_policy_cleanup) = NULL;
    const struct pl_spans given = p->request->m.policies;
    for (size_t i = 0; i < given.n; i++) {
        if (digests->n == i * PL_SHA256_BYTES) {
            uint8_t *digest = pl_wr_take(digests, PL_SHA256_BYTES);
            PL_REQUIRE(digest, NO_MEMORY);
            PL_TRY(pl_policy_common(p->c, digest, given.v[i]));
        }
        if (memcmp(digests->p + i * PL_SHA256_BYTES, one->sha256, PL_SHA256_BYTES) != 0)
            continue;
        PL_TRY(pl_policy_load(&policy, p->c, given.v[i], NULL));
        if (pl_display_standard_policy(p, one->name, policy))
            return PL_OK;
        pl_note_aim(p, PL_AIM_ODD_POLICY, one->name);
        if (p->overseers && !pl_is_plain(p) &&
            pl_condense_policy(p->w, p->overseers, one->name, policy, p->is))
            return PL_OK;
        pl_display_line(
            p->w, "Let the apps and clients of the policy %s create keys under it:", one->name);
        PL_TRY(tell_policy_text(p, policy));
        pl_display_kv_rights(p, policy);
        return PL_OK;
    }
    if (!has_policy(p->request->current, one))
        return pl_hsm_explain(PL_FAIL(APPROVAL_FILE), "it lacks the policy %s, which it approves",
                              one->name);
    pl_note_aim(p, PL_AIM_POLICY, one->name);
    pl_display_line(
        p->w,
        "Let keys be created under the policy %s, of which the roster keeps only the digest %s.",
        one->name, pl_hex32(one->sha256).text);
    return PL_OK;
}

/* A name can have several policies, one for each step of an application's upgrade. */
static void tell_withdrawal(const struct page *p, const struct pl_api_team_policy *one)
{
    const bool is_replaced = pl_replaces_policy(p, one->name);
    pl_note_aim(p, is_replaced ? PL_AIM_REPLACE_POLICY : PL_AIM_DROP_POLICY, one->name);
    if (count_kept(p->was, p->was, one->name) == 1)
        pl_display_line(p->w, "Withdraw the approval of the %spolicy %s.",
                        is_replaced ? "present " : "", one->name);
    else
        pl_display_line(p->w, "Withdraw the approval of version %.8s of the policy %s%s.",
                        pl_hex32(one->sha256).text, one->name,
                        count_kept(p->is, p->was, one->name) ? "; another version stays approved"
                                                             : "");
}

/* Appends a document with one string for each approved policy. */
static void list_policies(struct pl_wr *out, const struct pl_roster *r)
{
    char text[PL_POLICY_NAME + sizeof(struct pl_hex32) + 1];
    struct pl_jw j = pl_jw(out);
    pl_jw_open(&j, '{');
    pl_jw_put_open(&j, "policies", '[');
    for (size_t i = 0; i < r->approved.n; i++) {
        const struct pl_api_team_policy *one = &r->approved.v[i];
        (void)snprintf(text, sizeof(text), "%s %s", one->name, pl_hex32(one->sha256).text);
        if (strcmp(one->name, PL_ANNEX_POLICY) != 0)
            pl_jw_text(&j, text);
    }
    pl_jw_close(&j, ']');
    pl_jw_close(&j, '}');
}

/* Compares the documents that `write` makes of the two rosters, except at the paths in `told`. */
static void tell_paths(const struct page *p,
                       void (*write)(struct pl_wr *out, const struct pl_roster *r),
                       const char *const *told)
{
    struct pl_wr was PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_SUPPLEMENTED_BYTES);
    struct pl_wr is PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_SUPPLEMENTED_BYTES);
    write(&was, p->was);
    write(&is, p->is);
    p->w->bad |= was.bad || is.bad;
    pl_display_paths(p->w, pl_wr_span(&was), pl_wr_span(&is), told);
}

static bool has_further_policies(const struct page *p)
{
    return p->was->approved.n > PL_ROSTER_LIST || p->is->approved.n > PL_ROSTER_LIST;
}

/* A comparison of the rosters themselves would miss a new order in their supplements. */
static void tell_order_of_policies(const struct page *p)
{
    static const char *const told[] = {"/policies[]", NULL};
    tell_paths(p, list_policies, told);
}

static pl_err tell_policies(const struct page *p)
{
    struct pl_wr digests PL_CLEANUP(pl_wr_free) =
        pl_wr_heap(p->request->m.policies.n * PL_SHA256_BYTES);
    for (size_t i = 0; i < p->was->approved.n; i++)
        if (pl_is_unapproved_in(p->is, &p->was->approved.v[i]))
            tell_withdrawal(p, &p->was->approved.v[i]);
    for (size_t i = 0; i < p->is->approved.n; i++) {
        const struct pl_api_team_policy *one = &p->is->approved.v[i];
        if (!pl_is_unapproved_in(p->was, one))
            continue;
        if (count_kept(p->is, p->was, one->name))
            pl_display_line(p->w, "Add a version of the policy %s. The present one stays approved.",
                            one->name);
        PL_TRY(tell_policy(p, one, &digests));
    }
    return PL_OK;
}

/* Appends an annex that has only the roster's logins, wherever those are. */
static void put_logins(struct pl_wr *out, const struct pl_roster *r)
{
    const struct pl_span logins = pl_roster_logins(r);
    struct pl_jw j = pl_jw(out);
    pl_jw_open(&j, '{');
    if (logins.n)
        pl_jw_put_raw(&j, PL_ANNEX_LOGINS, logins);
    pl_jw_close(&j, '}');
}

static void tell_part(const struct page *p,
                      void (*write)(struct pl_wr *w, const struct pl_roster *was,
                                    const struct pl_roster *is),
                      enum pl_aim aim)
{
    const size_t before = p->w->n;
    write(p->w, p->was, p->is);
    pl_note_aim_since(p, before, aim);
}

/* In an upgraded team the list follows from the removals, and the vaults check that. */
static void tell_withdrawn(const struct page *p)
{
    const struct pl_span ids = pl_json_member(p->is->annex, PL_ANNEX_WITHDRAWN);
    if (!ids.n || pl_is_plain(p) || pl_roster_is_upgraded(p->was))
        return;
    pl_display_line(p->w, "Never accept the withdrawn names and keys with these ids again: ");
    pl_display_value(p->w, ids);
}

static void tell_annex(const struct page *p)
{
    /* pl_display_holds(), pl_display_rules(), pl_display_customers(), pl_display_applications(),
     * tell_paths(), tell_withdrawn() and tell_policies() show these. A first manifest should be
     * empty, so anything in it is shown as it is. */
    static const char *const told[] = {"/holds",
                                       "/strict",
                                       "/applications",
                                       "/logins",
                                       "/logins_bytes",
                                       "/logins_sha256",
                                       "/policies_sha256",
                                       ("/" PL_ANNEX_P256),
                                       ("/" PL_ANNEX_NUMBERED),
                                       ("/" PL_ANNEX_SAFE),
                                       ("/" PL_REPLACED_BUILDS),
                                       ("/" PL_ANNEX_WITHDRAWN),
                                       ("/" PL_ANNEX_CUSTOMERS),
                                       NULL};
    const bool tells_holds =
        pl_roster_takes_holds(p->was) || pl_span_is(pl_json_member(p->is->annex, "holds"), "{}");
    const size_t before = p->w->n;
    pl_display_line(
        p->w,
        pl_roster_has_annex(p->was) || p->overseers
            ? "Change the roster's annex:"
            : "Have the vaults renew their secrets whenever the administrators change, keep each "
              "name with its key, and refuse old parcels. This cannot be undone. It adds the "
              "annex:");
    const size_t headed = p->w->n;
    if (!pl_is_plain(p))
        tell_paths(p, put_logins, NULL);
    pl_display_paths(p->w, p->overseers ? PL_LIT(PL_ANNEX_EMPTY) : p->was->annex, p->is->annex,
                     told + !tells_holds);
    if (p->w->n == headed)
        p->w->n = before;
    const bool is_first = !pl_roster_has_annex(p->was) && !p->overseers;
    pl_note_aim_since(p, before, is_first ? PL_AIM_RULES : PL_AIM_OTHER);
    if (!p->overseers)
        tell_part(p, pl_display_rules, PL_AIM_RULES);
    tell_withdrawn(p);
    tell_part(p, pl_display_customers, PL_AIM_CUSTOMERS);
    pl_display_applications(p);
    if (pl_is_plain(p))
        tell_part(p, pl_display_login_changes, PL_AIM_LOGINS);
    pl_display_logins(p->w, p->was, p->is);
}

/* ---- The page -------------------------------------------------------------------------------- */

static void tell_p256(const struct page *p)
{
    const bool shares = p->is->threshold_p256 && p->is->m.has_threshold;
    if (shares != (p->was->threshold_p256 && p->was->m.has_threshold))
        pl_display_line(p->w, shares ? "Make new p256 keys threshold keys, which is EXPERIMENTAL."
                                     : "Keep new p256 keys WHOLE in each of their vaults.");
}

static void tell_settings(const struct page *p)
{
    const struct pl_api_roster *was = &p->was->m, *is = &p->is->m;
    const size_t before = p->w->n;
    if (strcmp(p->overseers ? p->request->current->m.name : was->name, is->name) != 0)
        pl_display_line(p->w, *was->name ? "Rename the team to %s." : "Name the team %s.",
                        is->name);
    if (!was->replicas)
        pl_display_line(p->w, "Give new keys %u replicas.", (unsigned)is->replicas);
    else if (was->replicas != is->replicas)
        pl_display_line(p->w, "Give new keys %u replicas instead of %u.", (unsigned)is->replicas,
                        (unsigned)was->replicas);
    if (is->has_threshold && was->threshold != is->threshold)
        pl_display_line(
            p->w,
            "Make new ed25519, x25519 and aes256_gcm keys threshold keys that %u vaults can use.",
            (unsigned)is->threshold);
    if (was->has_threshold && !is->has_threshold)
        pl_display_line(
            p->w, "Keep new ed25519, x25519 and aes256_gcm keys WHOLE in each of their vaults.");
    tell_p256(p);
    if (was->has_adopted && !pl_span_eq(was->adopted, is->adopted))
        pl_display_line(p->w, "Stop accepting the descriptors of the owner %s.",
                        digest_of(p, was->adopted).text);
    if (is->has_adopted && !pl_span_eq(was->adopted, is->adopted))
        pl_display_line(p->w, "Accept the descriptors of the owner %s.",
                        digest_of(p, is->adopted).text);
    pl_note_aim_since(p, before, PL_AIM_SETTINGS);
}

static void tell_descent(const struct page *p)
{
    const struct pl_api_roster *is = &p->is->m;
    for (size_t i = 0; i < is->previous.n; i++) {
        if (pl_span_eq(is->previous.v[i], PL_ARR(p->was->sha256)))
            continue;
        pl_display_line(p->w, "Discard the rival roster %s, and whatever it changed.",
                        pl_hex32(is->previous.v[i].p).text);
        pl_note_aim(p, PL_AIM_RIVAL, NULL);
    }
    if (is->new_basis && pl_roster_same_admins(p->was, p->is))
        pl_display_line(
            p->w, "Have the vaults renew their secrets now, as after a change of administrators.");
}

/* A path belongs here only if each change of it alters the sentences. */
static const char *const explained[] = {
    /* pl_roster_request_read() allows only one value of these, and the title has the date. */
    "/basis", "/serial", "/team", "/typ", "-/nonce", "/date",
    /* tell_descent() */
    "/new_basis", "/previous[]",
    /* tell_people() */
    "/members[]/key", "/members[]/name", "/members[]/role", "/groups[]/name", "/groups[]/members",
    "/passkeys[]", "/quorum",
    /* pl_display_custodians() */
    "/custodians[]", "/custodian_quorum",
    /* pl_display_constellation() */
    "/vaults[]/endpoint", "/vaults[]/vault_id", "+/lost[]", "/successors[]/from",
    "/successors[]/to", "+/restored[]",
    /* These are compared path by path, or shown in full. */
    "/vault_profiles", "/config", "/policies[]/name", "/policies[]/sha256",
    /* tell_settings() */
    "/name", "/replicas", "/threshold", "/adopted", NULL};

static void tell_rest(const struct page *p)
{
    const size_t before = p->w->n;
    pl_display_line(p->w, "Also change the roster at these paths:");
    const size_t headed = p->w->n;
    const char *told[1 + sizeof(explained) / sizeof(*explained)] = {"/policies"};
    memcpy((void *)&told[has_further_policies(p)], (const void *)explained, sizeof(explained));
    pl_display_paths(p->w, p->was->statement, p->is->statement, told);
    if (has_further_policies(p))
        tell_order_of_policies(p);
    if (p->w->n == headed)
        p->w->n = before;
    pl_note_aim_since(p, before, PL_AIM_OTHER);
}

static pl_err tell_all(const struct page *p)
{
    tell_people(p);
    pl_display_custodians(p);
    pl_display_constellation(p);
    pl_display_builds(p);
    PL_TRY(pl_display_config_change(p));
    PL_TRY(tell_policies(p));
    tell_annex(p);
    pl_display_issuers(p->w, p->was, p->is);
    tell_settings(p);
    tell_rest(p);
    return PL_OK;
}

static void tell_whole_team(const struct page *p)
{
    const struct pl_api_roster *is = &p->is->m;
    for (size_t i = 0; i < is->members.n; i++)
        pl_display_member(p->w, p->c, p->is, i, role_text(p->is, is->members.v[i].name));
    tell_passkeys(p, p->is, p->was, "Accept");
    pl_display_line(p->w, "Require a QUORUM of %u of the administrators%s.", (unsigned)is->quorum,
                    pl_roster_takes_holds(p->is) ? "; any one can suspend members or all keys"
                                                 : "");
    if (pl_roster_awaits_restore(p->is))
        pl_display_line(p->w, "Have agents and creators WAIT until the quorum confirms a restore.");
    pl_display_custodians(p);
    pl_display_vaults(p->w, p->is);
    pl_display_vault_history(p);
}

/* The counterpart of tell_all() for a summary of the whole roster. It omits the protections that
 * every new team has, and groups without members. */
static pl_err tell_whole(struct page whole)
{
    const struct page *p = &whole;
    const struct pl_span config = pl_roster_request_config(p->request, p->c, p->is);
    const bool has_new_tpms = !p->request->current->m.vaults.n;
    struct pl_overseers overseers = {0};
    whole.overseers = &overseers;
    tell_whole_team(p);
    for (size_t i = 0; i < p->is->m.vault_profiles.n; i++)
        pl_display_build(p, p->is->m.vault_profiles.v[i], has_new_tpms ? p->is->m.vaults.n : 0);
    if (config.n)
        pl_display_config(p, config);
    else
        PL_TRY(pl_display_config_change(p));
    PL_TRY(tell_policies(p));
    pl_summarise_overseers(p->w, &overseers);
    if (pl_roster_has_annex(p->is))
        tell_annex(p);
    pl_display_issuers(p->w, p->was, p->is);
    tell_settings(p);
    tell_rest(p);
    return PL_OK;
}

/* Nobody has signed the first roster, so its other administrators have not seen it yet. */
static bool is_founding(const struct pl_roster *now, const struct pl_roster *next)
{
    return now->m.quorum > 1 && now->m.vaults.n == 0 && next->m.vaults.n > 0;
}

bool pl_roster_is_shown_whole(const struct pl_roster *now, const struct pl_roster *next)
{
    for (size_t i = 0; i < next->m.members.n; i++) {
        const struct pl_api_team_member *is = &next->m.members.v[i],
                                        *was = pl_roster_entry(now, is->name);
        if (is->role == PL_API_ROLE_ADMIN &&
            (!was || was->role != is->role || !pl_span_eq(was->key, is->key)))
            return true;
    }
    return next->m.quorum > now->m.quorum || is_founding(now, next);
}

static void tell_heading(const struct page *p, bool founds)
{
    const struct pl_date date = pl_date(p->is->m.date);
    if (founds)
        pl_note_aim(p, PL_AIM_FOUND, NULL);
    if (pl_is_plain(p))
        return;
    if (founds)
        pl_display_line(p->w,
                        "Found the team %s (%.16s) with this WHOLE roster, as proposed at %s:",
                        p->is->m.name, pl_hex32(p->was->team).text, date.text);
    else
        pl_display_line(p->w, "Replace roster %llu of the team %s (%.16s), as proposed at %s:",
                        (unsigned long long)p->was->m.serial, p->was->m.name,
                        pl_hex32(p->was->team).text, date.text);
}

static pl_err tell_request(struct page change, bool with_whole)
{
    static const struct pl_roster nothing = {.m.name = ""};
    const struct pl_roster_request *r = change.request;
    struct pl_wr *out = change.w;
    struct pl_aims earlier = {0}; /* what was decided before is not this request's aim */
    struct page whole = change;
    whole.was = &nothing;
    const bool founds = change.brief && is_founding(r->current, r->next);
    if (pl_is_plain(&change) && !founds)
        whole.aims = &earlier;
    tell_heading(&change, founds);
    PL_TRY(is_founding(r->current, r->next) ? PL_OK : tell_all(&change));
    PL_TRY(pl_display_holds(&change));
    pl_display_providers(out, r);
    if (!founds || r->next->m.previous.n > 1)
        tell_descent(&change);
    PL_TRY(pl_display_report(&change));
    if (with_whole && !founds)
        pl_display_line(
            out, "Your signature also accepts all that was decided before. This is the WHOLE "
                 "new roster, as if the team were founded now:");
    if (with_whole)
        PL_TRY(change.brief ? tell_whole(whole) : tell_all(&whole));
    return pl_wr_end(out);
}

static struct page page_for(struct pl_wr *out, struct pl_crypto *c,
                            const struct pl_roster_request *r)
{
    return (struct page){.w = out, .c = c, .request = r, .was = r->current, .is = r->next};
}

pl_err pl_roster_difference(struct pl_wr *out, struct pl_crypto *c,
                            const struct pl_roster_request *r)
{
    return tell_request(page_for(out, c, r), pl_roster_is_shown_whole(r->current, r->next));
}

static pl_err summarise(struct page p, bool is_for_admin)
{
    const bool is_new_to_all = p.is->m.quorum > p.was->m.quorum || is_founding(p.was, p.is);
    p.brief = true;
    return tell_request(p, is_for_admin ? is_new_to_all : pl_roster_is_shown_whole(p.was, p.is));
}

pl_err pl_roster_summary(struct pl_wr *out, struct pl_crypto *c, const struct pl_roster_request *r,
                         bool is_for_admin)
{
    return summarise(page_for(out, c, r), is_for_admin);
}

pl_err pl_roster_intention(struct pl_wr *out, struct pl_crypto *c,
                           const struct pl_roster_request *r, bool is_for_admin)
{
    struct pl_wr body PL_CLEANUP(pl_wr_free) = pl_wr_heap(PLAIN_BYTES);
    struct pl_aims aims = {0};
    struct page p = page_for(&body, c, r);
    p.aims = &aims;
    PL_TRY(summarise(p, is_for_admin));
    pl_put_aims(out, &aims);
    pl_wr_str(out, body.n ? "\n" : "");
    pl_wr_bytes(out, pl_wr_span(&body));
    return pl_wr_end(out);
}

static bool has_same_field(const struct page *p, const char *name)
{
    return pl_span_eq(pl_json_member(p->was->annex, name), pl_json_member(p->is->annex, name));
}

/* What cannot be shown must at least be mentioned. */
static void tell_incomplete_annex(const struct page *p)
{
    if (!p->was->annex_sha256 || !p->is->annex_sha256 ||
        memcmp(p->was->annex_sha256, p->is->annex_sha256, PL_SHA256_BYTES) == 0)
        return;
    if (!p->was->annex.n || !p->is->annex.n) {
        pl_display_line(p->w, "Possibly change the applications' builds or the workloads' logins; "
                              "that part of the roster is missing, so check `pleiad team show`.");
        return;
    }
    pl_display_applications(p);
    if (!has_same_field(p, PL_ANNEX_LOGINS) ||
        !has_same_field(p, pl_supplement_member(PL_PART_LOGINS)))
        pl_display_line(p->w, "Change the workloads' logins; the details are missing, so check "
                              "`pleiad team show`.");
}

pl_err pl_roster_compare(struct pl_wr *out, struct pl_crypto *c, const struct pl_roster *was,
                         const struct pl_roster *is, bool is_plain)
{
    static const struct pl_roster_request none;
    const struct page p = {.w = out, .c = c, .request = &none, .was = was, .is = is, .brief = true};
    tell_people(&p);
    pl_display_custodians(&p);
    pl_display_vault_changes(&p);
    pl_display_vault_history(&p);
    struct page builds = p;
    builds.aims = is_plain ? &(struct pl_aims){0} : NULL;
    pl_display_builds(&builds);
    if (!pl_roster_same_config(was, is))
        pl_display_line(out, "Change the vaults' configuration.");
    for (size_t i = 0; i < was->approved.n; i++)
        if (pl_is_unapproved_in(is, &was->approved.v[i]))
            tell_withdrawal(&p, &was->approved.v[i]);
    for (size_t i = 0; i < is->approved.n; i++)
        if (pl_is_unapproved_in(was, &is->approved.v[i]))
            pl_display_line(out, "Approve version %.8s of the policy %s.",
                            pl_hex32(is->approved.v[i].sha256).text, is->approved.v[i].name);
    if (pl_roster_lacks_policies(was) || pl_roster_lacks_policies(is))
        pl_display_line(out, "The lists of policies may differ otherwise than shown, because the "
                             "file with the rest of one is missing.");
    if (was->annex.n && is->annex.n && pl_annex_is_complete(was) && pl_annex_is_complete(is))
        tell_annex(&p);
    else
        tell_incomplete_annex(&p);
    tell_settings(&p);
    return pl_wr_end(out);
}
