/* Recognises the policies that `pleiad policy new` writes for a team.
 *
 * For each kind, this file writes the standard policy around the users, approvers and builds of the
 * policy in question, and compares the two. The summary names those users, approvers and builds,
 * and shows every difference. If the command's output changes, the summary therefore only gets
 * longer; tests/deployment/team/intentions.py notices that. */
#include "client/admin/admin.h"
#include "client/approvals/roster_page.h"
#include "client/approvals/summary_policy.h"
#include "client/base/common.h"
#include "client/vault_list/agents.h"
#include "policy/change.h"
#include "policy/extraction.h"
#include "policy/rights.h"
#include "policy/team/builds.h"

#include <string.h>

#define PUT(w, ...) pl_wr_all(w, (const char *const[]){__VA_ARGS__, NULL})
#define ZEROS       "0000000000000000000000000000000000000000000000000000000000000000"
#define TEAM        "\"team\":\"" ZEROS "\""
#define ADMINS      "\"auditors/admins\""
#define OWNER       "\"owner/*\""

enum { DIFFERENCES_MAX = 5 };

static const struct kind {
    const char *name, *uses, *words;
    bool is_typed, signs, is_for_agents, is_kv;
} kinds[] = {
    {"disk or secret", "\"export\"", "create and read secrets and disk keys", .is_typed = false},
    {"kv", "\"export\"", "write, read and destroy KV secrets", .is_for_agents = true,
     .is_kv = true},
    {"transit", "\"sign\",\"verify\",\"wrap\",\"unwrap\",\"mac\",\"mac_verify\",\"rotate\"",
     "create, use, rotate and destroy keys", .is_typed = true, .is_for_agents = true},
    {"signing", "\"sign\"", "create signing keys and sign with them", .is_typed = true,
     .signs = true},
    {"encryption", "\"wrap\",\"unwrap\"", "create keys, and encrypt and decrypt with them",
     .is_typed = true},
    {"mac", "\"mac\",\"mac_verify\"", "create keys, and compute and verify MACs with them",
     .is_typed = true},
};

/* ---- Writing a standard policy --------------------------------------------------------------- */

struct draft {
    struct pl_wr *w;
    const struct kind *kind;
    const struct pl_policy *actual;
    const struct pl_roster *roster;
    struct pl_span approvals; /* their number, as it is written; empty without approvers */
};

static struct pl_span field_of(const struct pl_policy *p, const char *name)
{
    return pl_json_member(pl_policy_text(p), name);
}

static struct pl_span group_of(const struct pl_policy *p, enum pl_group group)
{
    return pl_json_member(field_of(p, "principals"), pl_group_word(group));
}

static struct pl_span condition_of_use(const struct pl_policy *p)
{
    PL_EACH_ELEMENT(rule, field_of(p, "operations"))
        return pl_json_member(rule.value, "when");
    return (struct pl_span){0};
}

/* How many approvals a condition or a guard needs, as it is written; empty for none. */
static struct pl_span approvals_in(struct pl_span condition)
{
    return pl_json_member(pl_json_member(condition, "approvals"), "at_least");
}

static void put_copy(const struct draft *d, const char *name, struct pl_span value)
{
    if (!value.n)
        return;
    PUT(d->w, ",\"", name, "\":");
    pl_wr_bytes(d->w, value);
}

static void put_approvals(const struct draft *d, const char *before, const char *after)
{
    if (!d->approvals.n)
        return;
    PUT(d->w, before, "\"approvals\":{\"of\":[\"managers/*\"],\"fresh_for\":\"15m\"");
    put_copy(d, "at_least", d->approvals);
    PUT(d->w, "}", after);
}

static const char *if_group(const struct draft *d, enum pl_group group, const char *text)
{
    return pl_policy_group(d->actual, group) ? text : "";
}

static const char *users(const struct draft *d)
{
    if (!pl_policy_group(d->actual, PL_GROUP_APPS))
        return "\"clients/*\"";
    return pl_policy_group(d->actual, PL_GROUP_CLIENTS) ? "\"apps/*\",\"clients/*\"" : "\"apps/*\"";
}

static bool has_auditors(const struct draft *d)
{
    return pl_json_member(group_of(d->actual, PL_GROUP_AUDITORS), "auditors").n > 0;
}

/* NOLINTBEGIN(bugprone-suspicious-missing-comma): macros are parts of the literals */
static void put_rules(const struct draft *d)
{
    const char *list = d->kind->is_kv ? "" : "\"list\",";
    PUT(d->w, ",\"operations\":[{\"id\":\"use\",\"allow\":[", d->kind->uses, "],\"to\":[", users(d),
        "]");
    put_approvals(d, ",\"when\":{", "}");
    if (d->kind->signs)
        PUT(d->w, "},{\"id\":\"verify\",\"allow\":[\"verify\"],\"to\":[" OWNER ",", users(d), "]");
    if (d->kind->is_typed) {
        PUT(d->w, "},{\"id\":\"rotate\",\"allow\":[\"rotate\"],\"to\":[" OWNER "," ADMINS "]");
        put_approvals(d, ",\"when\":{", "}");
    }
    PUT(d->w, "},{\"id\":\"find\",\"allow\":[\"describe\",", list, "\"read_policy\"],\"to\":[",
        users(d), "]},{\"id\":\"inspect\",\"allow\":[\"describe\",", list,
        "\"read_policy\",\"audit\"],\"to\":[" OWNER,
        if_group(d, PL_GROUP_MANAGERS, ",\"managers/*\""),
        has_auditors(d) ? ",\"auditors/*\"" : ",\"auditors/admins\"", "]}]");
}

static void put_mutability(const struct draft *d)
{
    const bool agents = d->kind->is_for_agents;
    PUT(d->w, ",\"staging\":{\"by\":[" OWNER "," ADMINS, if_group(d, PL_GROUP_APPS, ",\"apps/*\""),
        "]},\"mutability\":{");
    for (enum pl_guard g = PL_GUARD_OWNER; g <= PL_GUARD_MUTABILITY; g++) {
        PUT(d->w, "\"", pl_guard_word(g), "\":{\"by\":[" OWNER "]");
        put_approvals(d, ",", "");
        PUT(d->w, "},");
    }
    PUT(d->w, "\"lifecycle_acts\":{\"by\":[" OWNER, agents ? "," : "", agents ? users(d) : "", "]");
    put_approvals(d, ",", "");
    PUT(d->w, "},\"transfer\":{\"by\":[", ADMINS,
        agents && d->kind->is_typed ? ",\"clients/*\"" : "",
        "]},\"narrow\":{\"by\":[" OWNER "," ADMINS,
        if_group(d, PL_GROUP_MANAGERS, ",\"managers/*\""), "]}}");
}

static void put_teams_policy(const struct draft *d)
{
    PUT(d->w, ",\"owner\":{\"team\":{\"kind\":\"team\"," TEAM "}}},\"owner_quorum\":1");
    put_rules(d);
    put_mutability(d);
}

/* Each user of the application owns a key, so the owner is blank. */
static void put_data_owners_template(const struct draft *d)
{
    PUT(d->w, ",\"owner\":{\"user\":{\"kind\":\"key\",\"spki_sha256\":\"" ZEROS "\"}}}",
        ",\"data_owner\":{" TEAM);
    put_copy(d, "app", pl_json_member(field_of(d->actual, "data_owner"), "app"));
    PUT(d->w, "},\"operations\":[{\"id\":\"use\",\"allow\":[", d->kind->uses,
        d->kind->signs ? ",\"verify\"" : "", ",\"describe\"],\"to\":[\"apps/*\"]},",
        "{\"id\":\"inspect\",\"allow\":[\"describe\",\"list\",\"read_policy\",\"audit\"],",
        "\"to\":[" OWNER ",\"auditors/*\"]}],",
        "\"mutability\":{\"transfer\":{\"by\":[" ADMINS ",\"apps/*\"]}}");
}

static void put_standard(const struct draft *d)
{
    static const enum pl_group copied[] = {PL_GROUP_APPS, PL_GROUP_CLIENTS, PL_GROUP_MANAGERS};
    const bool has_owners = field_of(d->actual, "data_owner").n > 0;
    PUT(d->w, "{\"pleiad_policy\":1,\"salt\":\"AAAAAAAAAAAAAAAAAAAAAA\",",
        "\"vault_profiles\":{\"team\":{" TEAM "}},\"lifecycle\":{\"recoverable\":true");
    if (has_owners || d->approvals.n)
        PUT(d->w, ",\"unlock\":{" TEAM "}");
    if (d->kind->is_typed) {
        PUT(d->w, ",\"replicas\":");
        pl_wr_decimal(d->w, d->roster->m.replicas);
    }
    PUT(d->w, "}");
    put_copy(d, "profiles", field_of(d->actual, "profiles"));
    PUT(d->w, ",\"principals\":{\"auditors\":{",
        "\"admins\":{\"kind\":\"team\",\"group\":\"admins\"," TEAM "}",
        has_auditors(d) ? ",\"auditors\":{\"kind\":\"team\",\"group\":\"auditors\"," TEAM "}}"
                        : "}");
    for (size_t i = 0; i < sizeof(copied) / sizeof(*copied); i++)
        put_copy(d, pl_group_word(copied[i]), group_of(d->actual, copied[i]));
    if (has_owners)
        put_data_owners_template(d);
    else
        put_teams_policy(d);
    PUT(d->w, "}");
}
/* NOLINTEND(bugprone-suspicious-missing-comma) */

/* ---- Comparing ------------------------------------------------------------------------------- */

struct match {
    const struct kind *kind;
    struct pl_span approvals;
    struct pl_policy *standard;
    size_t differences; /* 0 only if the roster would approve both by the same digest */
};

static void count_difference(void *count, const struct pl_difference *d)
{
    (void)d;
    ++*(size_t *)count;
}

static pl_err compare(struct match *out, const struct page *p, const struct pl_policy *actual)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap((size_t)2 * PL_POLICY_BYTES);
    struct pl_wr filled PL_CLEANUP(pl_wr_free) = pl_wr_heap((size_t)2 * PL_POLICY_BYTES);
    uint8_t digest[2][PL_SHA256_BYTES];
    put_standard(&(struct draft){&text, out->kind, actual, p->is, out->approvals});
    PL_TRY(pl_wr_end(&text));
    PL_TRY(pl_team_fill(&filled, pl_wr_span(&text), p->is->team));
    PL_TRY(pl_policy_load(&out->standard, p->c, pl_wr_span(&filled), NULL));
    PL_TRY(pl_policy_common(p->c, digest[0], pl_policy_text(out->standard)));
    PL_TRY(pl_policy_common(p->c, digest[1], pl_policy_text(actual)));
    pl_policy_change(out->standard, actual, count_difference, &out->differences);
    const bool is_same = memcmp(digest[0], digest[1], PL_SHA256_BYTES) == 0;
    PL_REQUIRE(is_same == (out->differences == 0), POLICY_VALUE);
    return PL_OK;
}

/* The standard policy that differs least. The caller frees it; it is NULL if none is similar. Any
 * one place that has the number of approvals may have been edited, so two are tried. */
static struct match closest(const struct page *p, const struct pl_policy *actual)
{
    struct match best = {.differences = DIFFERENCES_MAX + 1};
    const size_t n = sizeof(kinds) / sizeof(*kinds);
    struct pl_span approvals[2] = {0};
    if (pl_policy_group(actual, PL_GROUP_MANAGERS)) {
        approvals[0] = approvals_in(
            pl_json_member(field_of(actual, "mutability"), pl_guard_word(PL_GUARD_MUTABILITY)));
        approvals[1] = approvals_in(condition_of_use(actual));
    }
    const size_t tries = pl_span_eq(approvals[0], approvals[1]) ? n : 2 * n;
    for (size_t i = 0; best.differences && i < tries; i++) {
        struct match next = {.kind = &kinds[i % n], .approvals = approvals[i / n]};
        if (compare(&next, p, actual) != PL_OK || next.differences >= best.differences) {
            pl_policy_free(next.standard);
            continue;
        }
        pl_policy_free(best.standard);
        best = next;
    }
    return best;
}

/* ---- Users, approvers and builds ------------------------------------------------------------- */

/* The application if the principal is exactly its list of builds, and otherwise NULL. */
static const char *list_of(const struct pl_policy *policy, const struct pl_principal *who)
{
    if (who->kind != PL_KIND_TEE || pl_count_bits(who->profiles) != 1)
        return NULL;
    const size_t profile = (size_t)__builtin_ctz(who->profiles);
    return pl_profile_is_reference(policy, profile) ? pl_policy_profile_name(policy, profile)
                                                    : NULL;
}

static void put_principals(const struct page *p, const struct pl_policy *policy, uint64_t set)
{
    while (set) {
        const size_t i = (size_t)__builtin_ctzll(set);
        const struct pl_principal *who = pl_policy_principal(policy, i);
        if (list_of(policy, who))
            PUT(p->w, "the listed builds of ", list_of(policy, who));
        else if (pl_principal_is_of(who, p->is))
            pl_put_principal(p->w, policy, i, p->is);
        else
            PUT(p->w, who->kind == PL_KIND_TEE ? "the program " : "the NON-MEMBER ", who->name);
        set &= set - 1;
        if (set)
            pl_wr_str(p->w, set & (set - 1) ? ", " : " and ");
    }
}

static void tell_definition(const struct page *p, const struct pl_policy *policy,
                            const struct pl_principal *who)
{
    if (who->kind != PL_KIND_TEE) {
        pl_display_line(p->w, "    %s is identified by: ", who->name);
        pl_display_value(p->w, pl_principal_json(policy, who));
        return;
    }
    for (size_t i = 0; i < pl_policy_profiles(policy); i++) {
        const char *build = pl_policy_profile_name(policy, i);
        if (!(who->profiles >> i & 1))
            continue;
        if (pl_profile_is_reference(policy, i)) {
            pl_display_line(p->w, "    %s may be any listed build of %s.", who->name, build);
            continue;
        }
        pl_display_line(p->w, "    %s may be the build %s:", who->name, build);
        pl_display_profile(p->w, pl_json_member(field_of(policy, "profiles"), build), 8);
    }
}

/* Defines each principal that the roster does not, and shows the builds that no principal has. */
static void tell_definitions(const struct page *p, const struct pl_policy *policy, uint64_t set)
{
    uint32_t told = 0;
    for (; set; set &= set - 1) {
        const struct pl_principal *who = pl_policy_principal(policy, (size_t)__builtin_ctzll(set));
        told |= who->profiles;
        if (!list_of(policy, who) && !pl_principal_is_of(who, p->is))
            tell_definition(p, policy, who);
    }
    for (size_t i = 0; i < pl_policy_profiles(policy); i++) {
        const char *build = pl_policy_profile_name(policy, i);
        if (told >> i & 1)
            continue;
        pl_display_line(p->w, "    It also defines the build %s:", build);
        pl_display_profile(p->w, pl_json_member(field_of(policy, "profiles"), build), 8);
    }
}

static bool is_new_group_of_agents(const struct page *p, struct pl_span group)
{
    size_t agents = 0;
    for (size_t i = 0; i < p->is->m.members.n; i++) {
        const struct pl_roster_member *who = &p->is->member[i];
        if (!pl_roster_in_group(p->is, who, group))
            continue;
        if (!pl_roster_is_agent(p->is, who) || pl_roster_named(p->was, pl_span_str(who->name)))
            return false;
        agents++;
    }
    return agents > 0 && !pl_roster_has_group(p->was, group);
}

/* Whether the only user is an application, an agent or a group of agents that the same request
 * adds. The intention to add that user includes its standard policy. */
static bool is_for_newcomer(const struct page *p, const struct match *m, uint64_t set)
{
    const struct pl_listed_build *builds;
    if (pl_count_bits(set) != 1)
        return false;
    const struct pl_principal *who = pl_policy_principal(m->standard, (size_t)__builtin_ctzll(set));
    const char *application = list_of(m->standard, who);
    if (application)
        return !pl_roster_builds(&builds, p->was, application) &&
               pl_roster_builds(&builds, p->is, application);
    if (!m->kind->is_for_agents || who->kind == PL_KIND_TEAM || !pl_principal_is_of(who, p->is))
        return false;
    const struct pl_span name = pl_principal_team_name(m->standard, who);
    if (who->kind == PL_KIND_TEAM_GROUP)
        return is_new_group_of_agents(p, name);
    const struct pl_roster_member *agent = pl_roster_named(p->is, name);
    return agent && pl_roster_is_agent(p->is, agent) && !pl_roster_named(p->was, name);
}

static void tell_use(const struct page *p, const struct match *m, const struct pl_policy *actual,
                     uint64_t set)
{
    const struct pl_span owners = pl_json_member(field_of(m->standard, "data_owner"), "app");
    pl_display_line(p->w, "Let ");
    put_principals(p, m->standard, set);
    PUT(p->w, " ", m->kind->words);
    if (m->approvals.n && pl_span_eq(condition_of_use(m->standard), condition_of_use(actual))) {
        PUT(p->w, ", each use approved by ");
        pl_display_text(p->w, m->approvals);
        PUT(p->w, " of ");
    } else if (m->approvals.n) {
        PUT(p->w, ", with the approvers ");
    }
    put_principals(p, m->standard, pl_policy_group(m->standard, PL_GROUP_MANAGERS));
    if (owners.n) {
        PUT(p->w, ", each key owned by a user of ");
        pl_display_value(p->w, owners);
    }
}

struct telling {
    struct pl_wr *w;
    const struct pl_lifecycle *was, *is;
    bool is_complete;
};

/* Whether pl_warn_of_key_loss() says all about this difference. */
static bool is_loss(const struct telling *t, const char *pointer)
{
    if (strcmp(pointer, "/lifecycle/replicas") == 0)
        return t->is->replicas < t->was->replicas;
    if (strcmp(pointer, "/lifecycle/expires") == 0)
        return t->is->expires_s < t->was->expires_s;
    return strcmp(pointer, "/lifecycle/recoverable") == 0 && !t->is->recoverable;
}

/* Recognises a condition or a guard that needs another number of approvals, or none any more. */
static bool tell_number(struct pl_wr *w, const char *act, struct pl_span was, struct pl_span is)
{
    static const char *const number[] = {"-/approvals", "/approvals/at_least", NULL};
    struct pl_wr rest PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_POLICY_BYTES);
    const struct pl_span before = approvals_in(was), after = approvals_in(is);
    pl_display_paths(&rest, was, is, number);
    if (!before.n || pl_span_eq(before, after) || rest.n || rest.bad)
        return false;
    pl_display_line(w, "WARNING: each %s needs ", act);
    pl_display_text(w, after.n ? after : PL_LIT("NO"));
    PUT(w, !after.n || pl_span_is(after, "1") ? " APPROVAL" : " APPROVALS", ", instead of ");
    pl_display_text(w, before);
    PUT(w, ".");
    return true;
}

/* The guards of a policy's fields are all alike, so the standard was chosen by their number. */
static bool tell_guards(struct pl_wr *w, const struct pl_difference *d)
{
    static const char *const acts[] = {"/lifecycle_acts", NULL};
    struct pl_wr rest PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_POLICY_BYTES);
    pl_display_paths(&rest, d->was, d->is, acts);
    return tell_number(w, "deletion or return of a key", pl_json_member(d->was, "lifecycle_acts"),
                       pl_json_member(d->is, "lifecycle_acts")) &&
           !rest.n && !rest.bad;
}

static void tell_approvals(void *arg, const struct pl_difference *d)
{
    struct telling *t = arg;
    if (strcmp(d->pointer, "/operations/use/when") == 0)
        t->is_complete &= tell_number(t->w, "use", d->was, d->is);
    else if (strcmp(d->pointer, "/operations/rotate/when") == 0)
        t->is_complete &= tell_number(t->w, "rotation", d->was, d->is);
    else if (strcmp(d->pointer, "/mutability") == 0)
        t->is_complete &= tell_guards(t->w, d);
    else
        t->is_complete &= is_loss(t, d->pointer);
}

static void tell_differences(const struct page *p, const struct pl_policy *standard,
                             const struct pl_policy *policy)
{
    static const char *const unsigned_salt[] = {"/salt", NULL};
    struct telling told = {p->w, pl_policy_lifecycle(standard), pl_policy_lifecycle(policy), true};
    const bool narrows = pl_policy_change(standard, policy, tell_approvals, &told).narrows;
    const bool may_lose = pl_warn_of_key_loss(p->w, standard, policy);
    if (told.is_complete)
        return;
    if (narrows) {
        pl_display_line(p->w, "That policy %srestricts the standard one:", may_lose ? "" : "only ");
        pl_display_changes(p->w, pl_policy_text(standard), pl_policy_text(policy), unsigned_salt,
                           NULL);
        return;
    }
    pl_display_line(p->w, "WARNING: that policy differs from the standard one as follows.");
    pl_summarise_change(p->w, standard, policy, p->is, true);
}

void pl_display_kv_rights(const struct page *p, const struct pl_policy *policy)
{
    if (pl_policy_exporters(policy) && pl_policy_group(policy, PL_GROUP_CLIENTS))
        pl_display_line(
            p->w, "If KV secrets use this policy, `export` reads them, and the creators among "
                  "its clients write and destroy them. Their KV key is an exception to the "
                  "rules above: nobody exports it, and only its owner deletes it.");
}

bool pl_display_standard_policy(const struct page *p, const char *name,
                                const struct pl_policy *policy)
{
    if (!pl_is_plain(p))
        return false;
    const struct match m = closest(p, policy);
    struct pl_policy *standard PL_CLEANUP(pl_policy_cleanup) = m.standard;
    if (!standard)
        return false;
    const uint64_t managers = pl_policy_group(standard, PL_GROUP_MANAGERS);
    const uint64_t set =
        pl_policy_group(standard, PL_GROUP_APPS) | pl_policy_group(standard, PL_GROUP_CLIENTS);
    if (!set || (managers && !condition_of_use(standard).n))
        return false;
    tell_use(p, &m, policy, set);
    PUT(p->w, ", under the ", m.differences ? "CHANGED " : "standard ", m.kind->name, " policy");
    if (strcmp(name, m.kind->name) != 0) {
        PUT(p->w, ", named ");
        pl_display_word(p->w, pl_span_str(name));
    }
    PUT(p->w, ".");
    if (m.kind->is_kv)
        PUT(p->w, " Nobody exports their KV key, and only its owner deletes it.");
    tell_definitions(p, standard, set | managers);
    if (m.differences) {
        tell_differences(p, standard, policy);
        pl_note_aim(p, PL_AIM_ODD_POLICY, name);
    } else if (!pl_replaces_policy(p, name) && (pl_approved_count(p->was->approved, name) ||
                                                !is_for_newcomer(p, &m, set | managers))) {
        pl_note_aim(p, PL_AIM_POLICY, name);
    }
    if (!m.kind->is_kv)
        pl_display_kv_rights(p, policy);
    return true;
}
