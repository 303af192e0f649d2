/* Estimates how many signatures a request lacks, from the policy at its first vault. The policy is
 * canonical and was validated when the request was opened, which also bounds its depth. */
#include "client/inbox/http.h"
#include "client/admin/admin.h"
#include "client/approvals/approval.h"
#include "policy/transfer.h"
#include "private/mounts.h"
#include "private/rights.h"
#include "private/uses.h"

#include <stdio.h>
#include <string.h>

enum { NAME_SIZE = 64 };

static bool is_string(struct pl_span json, const char *text)
{
    return json.n >= 2 && pl_span_is(pl_span_sub(json, 1, json.n - 2), text);
}

static bool lists(struct pl_span array, const char *text)
{
    PL_EACH_ELEMENT(item, array)
        if (is_string(item.value, text))
            return true;
    return false;
}

/* Whether a list of principals covers GROUP/NAME. */
static bool covers(struct pl_span array, const char *principal)
{
    char group[2 * NAME_SIZE];
    snprintf(group, sizeof(group), "%.*s/*", (int)strcspn(principal, "/"), principal);
    return lists(array, principal) || lists(array, group) || lists(array, "*");
}

/* ---- Teams; without pl_team_check() nobody is a member --------------------------------------- */

/* Whether a list of principals covers this member, or with NULL the team's quorum. */
static bool covers_team(const struct pl_approval *a, struct pl_span array,
                        const struct pl_roster_member *member)
{
    const struct pl_policy *p = a->content->file.at[0].policy;
    bool found = false;
    for (size_t i = 0; a->team && !found && i < pl_policy_principals(p); i++) {
        const struct pl_principal *who = pl_policy_principal(p, i);
        if (!covers(array, pl_principal_ref(who).text) ||
            memcmp(who->spki_sha256, a->team->team, 32) != 0)
            continue;
        if (!member)
            found = who->kind == PL_KIND_TEAM;
        else if (who->kind == PL_KIND_MEMBER)
            found = pl_span_is(pl_principal_team_name(p, who), member->name);
        else if (who->kind == PL_KIND_TEAM_GROUP)
            found = pl_roster_in_group(a->team, member, pl_principal_team_name(p, who));
    }
    return found;
}

static const struct pl_roster_member *requesting_member(const struct pl_approval *a)
{
    return pl_roster_by_key(a->team, pl_approval_about(a)->requester);
}

/* The member who made signature i, or NULL. */
static const struct pl_roster_member *signing_member(const struct pl_approval *a, size_t i)
{
    const struct pl_approval_signature *s = pl_approval_signature_at(a, i);
    return s->error == PL_OK ? pl_roster_by_credential(a->team, s->authenticator) : NULL;
}

/* A member counts once, whatever keys and passkeys they sign with. */
static bool counts_as_member(const struct pl_approval *a, struct pl_span approvals, size_t i)
{
    const struct pl_roster_member *member = signing_member(a, i);
    for (size_t earlier = 0; earlier < i; earlier++)
        if (signing_member(a, earlier) == member)
            return false;
    if (member == requesting_member(a) && !pl_span_is(pl_json_member(approvals, "self"), "true"))
        return false;
    return member && covers_team(a, pl_json_member(approvals, "of"), member);
}

/* Whether the requester is among these principals only together with other administrators. */
static bool needs_quorum(const struct pl_approval *a, struct pl_span principals)
{
    const struct pl_roster_member *requester = requesting_member(a);
    return covers_team(a, principals, NULL) &&
           !(requester && covers_team(a, principals, requester));
}

/* No policy asks for approvals of a KV key's use, so such a request is for a value without its
 * pass.
 */
static bool restores_kv_value(const struct pl_approval *a)
{
    const struct pl_approval_info *info = pl_approval_about(a);
    return a->team && strcmp(info->op, "unwrap") == 0 && pl_kv_is_key_name(info->key);
}

/* The requester counts as one administrator. */
static size_t missing_for_quorum(const struct pl_approval *a)
{
    const struct pl_roster_member *member = requesting_member(a);
    uint32_t admins = member ? member->admin_bit : 0;
    for (size_t i = 0; i < pl_approval_about(a)->signatures; i++)
        admins |= (member = signing_member(a, i)) ? member->admin_bit : 0;
    const size_t agreeing = (size_t)__builtin_popcount(admins);
    return agreeing < a->team->m.quorum ? (size_t)a->team->m.quorum - agreeing : 0;
}

static size_t missing_admins(const struct pl_approval *a, struct pl_span principals)
{
    return needs_quorum(a, principals) ? missing_for_quorum(a) : 0;
}

/* ---- Conditions, rules and guards ------------------------------------------------------------ */

/* Only a vault can tell whose an ID token is, so every token counts. */
static size_t missing_of(const struct pl_approval *a, struct pl_span approvals)
{
    const struct pl_approval_signature *s;
    struct pl_json j;
    uint64_t missing = 0;
    if (!pl_json_u53(pl_json_at(&j, approvals, "at_least"), UINT32_MAX, &missing))
        return 0;
    for (size_t i = 0; missing > 0 && (s = pl_approval_signature_at(a, i)); i++)
        missing -= s->error == PL_OK &&
                   (s->iss[0] || (signing_member(a, i) && strncmp(s->principal, "team/", 5) == 0
                                      ? counts_as_member(a, approvals, i)
                                      : covers(pl_json_member(approvals, "of"), s->principal)));
    return (size_t)missing;
}

static size_t larger(size_t a, size_t b) { return a > b ? a : b; }

/* A guard of `mutability` has the form of a condition with only `approvals`. */
static size_t missing_for(const struct pl_approval *a,
                          struct pl_span condition) /* NOLINT(misc-no-recursion) */
{
    size_t all = missing_of(a, pl_json_member(condition, "approvals")), any = SIZE_MAX;
    PL_EACH_ELEMENT(part, pl_json_member(condition, "all"))
        all = larger(all, missing_for(a, part.value));
    PL_EACH_ELEMENT(part, pl_json_member(condition, "any")) {
        const size_t missing = missing_for(a, part.value);
        any = missing < any ? missing : any;
    }
    return any == SIZE_MAX ? all : larger(all, any);
}

/* A guard that the policy leaves out is the owners'. */
static size_t missing_at_guard(const struct pl_approval *a, struct pl_span guard)
{
    const struct pl_span by = guard.n ? pl_json_member(guard, "by") : PL_LIT("[\"owner/*\"]");
    return larger(missing_for(a, guard), missing_admins(a, by));
}

/* The principal whose key is the requester's; false if the policy names no such key. */
static bool find_requester(char out[static 2 * NAME_SIZE], const struct pl_approval *a,
                           struct pl_span policy)
{
    const struct pl_hex32 hash = pl_hex32(pl_approval_about(a)->requester);
    PL_EACH_FIELD(group, pl_json_member(policy, "principals"))
        PL_EACH_FIELD(who, group.value)
            if (is_string(pl_json_member(who.value, "spki_sha256"), hash.text))
                return snprintf(out, (size_t)2 * NAME_SIZE, "%s/%s", group.name, who.name) > 0;
    return false;
}

static bool mentions_approvals(struct pl_span condition)
{
    return pl_span_contains(condition, "\"approvals\":");
}

/* Whether approvals could let the requester use the key under this rule. A rule that asks for none
 * is skipped: if it applied, there would be no request. */
static bool needs_approvals(const struct pl_approval *a, struct pl_span policy, struct pl_span rule)
{
    char requester[2 * NAME_SIZE];
    const struct pl_span to = pl_json_member(rule, "to");
    if (!lists(pl_json_member(rule, "allow"), pl_approval_about(a)->op))
        return false;
    if (needs_quorum(a, to))
        return true;
    return mentions_approvals(pl_json_member(rule, "when")) &&
           (!find_requester(requester, a, policy) || covers(to, requester));
}

static size_t missing_to_use(const struct pl_approval *a, struct pl_span policy)
{
    size_t least = SIZE_MAX;
    PL_EACH_ELEMENT(rule, pl_json_member(policy, "operations")) {
        if (!needs_approvals(a, policy, rule.value))
            continue;
        const size_t missing = larger(missing_for(a, pl_json_member(rule.value, "when")),
                                      missing_admins(a, pl_json_member(rule.value, "to")));
        least = missing < least ? missing : least;
    }
    return least == SIZE_MAX ? 0 : least;
}

/* The field that a guard is named after, such as "operations" or "principals.managers". */
static struct pl_span guarded(struct pl_span policy, const char *guard)
{
    char outer[NAME_SIZE];
    const char *dot = strchr(guard, '.');
    if (!dot)
        return pl_json_member(policy, guard);
    snprintf(outer, sizeof(outer), "%.*s", (int)(dot - guard), guard);
    return pl_json_member(pl_json_member(policy, outer), dot + 1);
}

static size_t missing_to_update(const struct pl_approval *a, struct pl_span was, struct pl_span is)
{
    const struct pl_span guards = pl_json_member(was, "mutability");
    size_t most = guards.n ? 0 : missing_at_guard(a, guards);
    PL_EACH_FIELD(guard, guards)
        if (!pl_span_eq(guarded(was, guard.name), guarded(is, guard.name)))
            most = larger(most, missing_at_guard(a, guard.value));
    return most;
}

static size_t missing_by_policy(const struct pl_approval *a)
{
    static const struct {
        const char *op, *guard;
    } guards[] = {
        {"promote", "profiles"},       {"unfreeze", "profiles"},      {"retire", "narrow"},
        {"revoke", "narrow"},          {"freeze", "narrow"},          {"delete", "lifecycle_acts"},
        {"restore", "lifecycle_acts"}, {"destroy", "lifecycle_acts"},
    };
    const struct pl_approval_target *target = pl_approval_target_at(a, 0);
    const struct pl_span policy = pl_span_of(target->policy);
    const char *op = pl_approval_about(a)->op;
    if (restores_kv_value(a))
        return missing_for_quorum(a);
    if (strcmp(op, "update_policy") == 0)
        return missing_to_update(a, policy, pl_span_of(target->next));
    if (strcmp(op, "replicate") == 0 || strcmp(op, "hand_over") == 0)
        return missing_at_guard(a, pl_policy_transfer_entry(policy));
    for (size_t i = 0; i < sizeof(guards) / sizeof(guards[0]); i++)
        if (strcmp(op, guards[i].op) == 0)
            return missing_at_guard(
                a, pl_json_member(pl_json_member(policy, "mutability"), guards[i].guard));
    return missing_to_use(a, policy);
}

size_t pl_approval_missing(const struct pl_approval *request)
{
    if (request->content->roster.next)
        return pl_team_missing(request, NULL);
    return larger(missing_by_policy(request), pl_approval_about(request)->signatures == 0);
}

bool pl_approval_is_uncounted(const struct pl_approval *request)
{
    if (request->team || request->content->roster.next)
        return false;
    const struct pl_policy *p = request->content->file.at[0].policy;
    for (size_t i = 0; i < pl_policy_principals(p); i++)
        if (pl_policy_principal(p, i)->kind == PL_KIND_TEAM)
            return true;
    return false;
}

/* ---- Who can approve a use ------------------------------------------------------------------- */

/* A member of the team, or else a principal of the policy who is none. */
struct person {
    const struct pl_roster_member *member;
    const struct pl_principal *principal;
};

static const struct pl_roster_member *member_behind(const struct pl_approval *a,
                                                    const struct pl_principal *who)
{
    const bool has_key = who->kind == PL_KIND_KEY || who->kind == PL_KIND_PASSKEY;
    return has_key ? pl_roster_by_credential(a->team, who->spki_sha256) : NULL;
}

static bool is_among(const struct pl_approval *a, struct pl_span approvals, struct person person)
{
    const struct pl_policy *p = a->content->file.at[0].policy;
    const struct pl_span of = pl_json_member(approvals, "of");
    if (!person.member)
        return covers(of, pl_principal_ref(person.principal).text);
    for (size_t i = 0; i < pl_policy_principals(p); i++) {
        const struct pl_principal *who = pl_policy_principal(p, i);
        if (member_behind(a, who) == person.member && covers(of, pl_principal_ref(who).text))
            return true;
    }
    return covers_team(a, of, person.member);
}

static bool is_asked(const struct pl_approval *a, /* NOLINT(misc-no-recursion) */
                     struct pl_span condition, struct person person)
{
    const struct pl_span approvals = pl_json_member(condition, "approvals");
    const bool is_requester = person.member && person.member == requesting_member(a);
    bool asked = is_among(a, approvals, person) &&
                 (!is_requester || pl_span_is(pl_json_member(approvals, "self"), "true"));
    PL_EACH_ELEMENT(part, pl_json_member(condition, "all"))
        asked |= is_asked(a, part.value, person);
    PL_EACH_ELEMENT(part, pl_json_member(condition, "any"))
        asked |= is_asked(a, part.value, person);
    return asked;
}

static bool has_approved(const struct pl_approval *a, struct person person)
{
    const struct pl_approval_signature *s;
    for (size_t i = 0; (s = pl_approval_signature_at(a, i)); i++)
        if (person.member ? signing_member(a, i) == person.member
                          : strcmp(s->principal, pl_principal_ref(person.principal).text) == 0)
            return true;
    return false;
}

static bool awaits(const struct pl_approval *a, struct person person)
{
    const struct pl_span policy = pl_span_of(pl_approval_target_at(a, 0)->policy);
    const bool is_other_admin =
        person.member && person.member->admin_bit && person.member != requesting_member(a);
    bool asked = is_other_admin && restores_kv_value(a);
    PL_EACH_ELEMENT(rule, pl_json_member(policy, "operations"))
        if (needs_approvals(a, policy, rule.value))
            asked |= is_asked(a, pl_json_member(rule.value, "when"), person) ||
                     (is_other_admin && needs_quorum(a, pl_json_member(rule.value, "to")));
    return asked && !has_approved(a, person);
}

bool pl_approval_awaits(const struct pl_approval *request, const char *member)
{
    const struct person person = {.member = pl_roster_named(request->team, pl_span_str(member))};
    return person.member && awaits(request, person);
}

/* The name of person i, counting the members and then the principals; NULL unless awaited. */
static const char *awaited_name(const struct pl_approval *a, size_t i, size_t members)
{
    if (i < members) {
        const struct person person = {.member = &a->team->member[i]};
        return awaits(a, person) ? person.member->name : NULL;
    }
    const struct pl_principal *who =
        pl_policy_principal(a->content->file.at[0].policy, i - members);
    if (pl_is_of_team(who) || member_behind(a, who))
        return NULL;
    return awaits(a, (struct person){.principal = who}) ? who->name : NULL;
}

const char *pl_approval_approvers(char out[static PL_APPROVERS_SIZE],
                                  const struct pl_approval *request)
{
    const struct pl_policy *p = request->content->file.at[0].policy;
    const size_t members = request->team ? request->team->m.members.n : 0;
    const size_t people = p ? members + pl_policy_principals(p) : 0;
    struct pl_wr w = pl_wr_fixed(out, PL_APPROVERS_SIZE);
    const char *last = "";
    for (size_t i = 0; i < people; i++) {
        const char *name = awaited_name(request, i, members);
        if (!name)
            continue;
        pl_wr_str(&w, w.n ? ", " : "");
        pl_wr_str(&w, last);
        last = name;
        if (w.n > PL_APPROVERS_SIZE - 3 * NAME_SIZE) {
            last = "others";
            break;
        }
    }
    pl_wr_str(&w, w.n ? " or " : "");
    pl_wr_str(&w, last);
    out[w.n] = '\0';
    return out;
}
