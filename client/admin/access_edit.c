/* The smallest change of a policy's text that gives or takes away a right. */
#include "client/admin/access.h"
#include "platform/input/input.h"
#include "private/rights.h"

#include <stdio.h>
#include <string.h>

#define RULE_PREFIX "allow-"
enum { TEXT_MAX = 2 * PL_POLICY_BYTES, REFERENCE_SIZE = 2 * PL_POLICY_NAME + 4 };

/* The command line and the agent need these for any use of a key. */
static const uint64_t implied = PL_OP_BIT(PL_OP_DESCRIBE) | PL_OP_BIT(PL_OP_LIST);
/* A rule that is shared with others may bring or take these along. */
static const uint64_t incidental = PL_OP_BIT(PL_OP_DESCRIBE) | PL_OP_BIT(PL_OP_LIST) |
                                   PL_OP_BIT(PL_OP_READ_POLICY) | PL_OP_BIT(PL_OP_VERIFY);

static const struct pl_principal *principal(const struct pl_access_edit *e)
{
    return pl_policy_principal(e->policy, (size_t)__builtin_ctzll(e->who.own));
}

/* With its quotes. */
static void write_reference(char out[static REFERENCE_SIZE], const struct pl_access_edit *e)
{
    (void)snprintf(out, REFERENCE_SIZE, "\"%s\"", pl_principal_ref(principal(e)).text);
}

uint64_t pl_allowed_to(const struct pl_policy *p, uint64_t who)
{
    uint64_t ops = 0;
    for (size_t i = 0; i < pl_policy_rules(p); i++) {
        const struct pl_rule_info rule = pl_policy_rule(p, i);
        ops |= !rule.deny && (rule.to & who) ? rule.ops : 0;
    }
    return ops & ~pl_policy_never(p);
}

bool pl_has_a_say(const struct pl_policy *p, uint64_t who)
{
    uint64_t all = pl_policy_approvers(p) | pl_policy_staging(p);
    for (enum pl_guard g = PL_GUARD_NONE + 1; g < PL_GUARD_COUNT; g++)
        all |= pl_policy_guard_by(p, g);
    return (all & who) != 0;
}

/* ---- Replacing parts of the text ------------------------------------------------------------- */

static pl_err set_field(struct pl_access_edit *e, const char *field, struct pl_span value)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_MAX);
    struct pl_refusal why = {0};
    struct pl_policy *next;
    PL_TRY(pl_json_with(&text, pl_policy_text(e->policy), field, value));
    const pl_err refused = pl_policy_load(&next, e->app->crypto, pl_wr_span(&text), &why);
    if (refused != PL_OK)
        return pl_admin_refuse(e->app, refused, "at %s: %s", why.pointer, why.text);
    pl_policy_free(e->policy);
    e->policy = next;
    const pl_err found = pl_grantee_find(&e->who, e->app, e->policy, e->roster, e->spec);
    pl_app_say(e->app, "", "");
    return pl_err_code(found) == PL_E_POLICY_NAME ? PL_OK : found; /* it was just removed */
}

/* An empty value removes the client. */
static pl_err set_client(struct pl_access_edit *e, const char *name, struct pl_span value)
{
    struct pl_wr clients PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_MAX);
    struct pl_wr all PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_MAX);
    const struct pl_span old = pl_json_member(pl_policy_text(e->policy), "principals");
    PL_TRY(pl_json_with(&clients, pl_json_member(old, "clients"), name, value));
    const bool empty = pl_span_is(pl_wr_span(&clients), "{}");
    PL_TRY(pl_json_with(&all, old, "clients", empty ? (struct pl_span){0} : pl_wr_span(&clients)));
    return set_field(e, "principals", pl_wr_span(&all));
}

/* Replaces rule `at`, or adds one behind the last. An empty value removes it. */
static pl_err set_rule(struct pl_access_edit *e, size_t at, struct pl_span value)
{
    struct pl_wr rules PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_MAX);
    struct pl_jw out = pl_jw(&rules);
    size_t i = 0;
    pl_jw_open(&out, '[');
    PL_EACH_ELEMENT(rule, pl_json_member(pl_policy_text(e->policy), "operations")) {
        if (i != at || value.n)
            pl_jw_raw(&out, i == at ? value : rule.value);
        i++;
    }
    if (i == at)
        pl_jw_raw(&out, value);
    pl_jw_close(&out, ']');
    PL_TRY(pl_wr_end(&rules));
    return set_field(e, "operations", pl_wr_span(&rules));
}

static struct pl_span rule_text(const struct pl_policy *p, size_t at)
{
    PL_EACH_ELEMENT(rule, pl_json_member(pl_policy_text(p), "operations"))
        if (at-- == 0)
            return rule.value;
    return (struct pl_span){0};
}

/* Appends a list of operations: those of `list` that are in `ops`, in its order, then the rest. */
static void put_list(struct pl_wr *w, struct pl_span list, uint64_t ops)
{
    struct pl_jw out = pl_jw(w);
    struct pl_json j;
    struct pl_span word;
    pl_jw_open(&out, '[');
    pl_json_init(&j, list);
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_plain(&j, &word);) {
        if (ops & PL_OP_BIT(pl_op_of(word)))
            pl_jw_str(&out, word);
        ops &= ~PL_OP_BIT(pl_op_of(word));
    }
    for (; ops; ops &= ops - 1)
        pl_jw_text(&out, pl_op_row((enum pl_op)__builtin_ctzll(ops))->word);
    pl_jw_close(&out, ']');
}

/* `old` is the text of rule `at`, or of a new one without operations. */
static pl_err set_operations(struct pl_access_edit *e, size_t at, struct pl_span old, uint64_t ops)
{
    struct pl_wr list PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_MAX);
    struct pl_wr rule PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_MAX);
    put_list(&list, pl_json_member(old, "allow"), ops);
    PL_TRY(pl_wr_end(&list));
    PL_TRY(ops ? pl_json_with(&rule, old, "allow", pl_wr_span(&list)) : PL_OK);
    return set_rule(e, at, pl_wr_span(&rule));
}

/* Whether the rule names the principal itself, and not through a wildcard. */
static bool rule_names(const struct pl_access_edit *e, size_t at)
{
    char reference[REFERENCE_SIZE];
    write_reference(reference, e);
    return pl_text_from(pl_json_member(rule_text(e->policy, at), "to"), reference).n > 0;
}

/* ---- Saying what happens --------------------------------------------------------------------- */

static void say_who(struct pl_access_edit *e)
{
    if (e->who.own)
        pl_describe_who(&e->summary, e->policy, e->who.own, e->roster);
    else
        pl_wr_str(&e->summary, e->who.name    ? e->who.name
                               : e->spec->who ? e->spec->who
                                              : "that key");
}

static void say_rule(struct pl_access_edit *e, const char *before, const char *id,
                     const char *after)
{
    pl_wr_all(&e->summary, (const char *const[]){before, " rule `", id, "`", after, NULL});
}

/* ---- Allowing -------------------------------------------------------------------------------- */

/* `wish` if it is a valid name that `is_taken` does not know; else with a number behind it. */
static void choose_name(char out[static PL_POLICY_NAME + 1], const char *wish,
                        const struct pl_policy *p,
                        bool (*is_taken)(const struct pl_policy *, const char *))
{
    (void)snprintf(out, PL_POLICY_NAME + 1, "%.31s", wish);
    for (uint8_t n = 2; is_taken(p, out); n++)
        (void)snprintf(out, PL_POLICY_NAME + 1, "%.27s-%u", wish, (unsigned)n);
}

static bool has_principal(const struct pl_policy *p, const char *name)
{
    for (size_t i = 0; i < pl_policy_principals(p); i++)
        if (strcmp(pl_policy_principal(p, i)->name, name) == 0)
            return true;
    return false;
}

static bool has_rule(const struct pl_policy *p, const char *id)
{
    for (size_t i = 0; i < pl_policy_rules(p); i++)
        if (strcmp(pl_policy_rule(p, i).id, id) == 0)
            return true;
    return false;
}

static pl_err add_principal(struct pl_access_edit *e)
{
    char name[PL_POLICY_NAME + 1], hex[65], json[256];
    const char *wish = e->who.name ? e->who.name : e->spec->who;
    const bool is_key = e->who.kind == PL_KIND_KEY;
    choose_name(name, pl_is_policy_name(pl_span_str(wish)) ? wish : "client", e->policy,
                has_principal);
    pl_hex(hex, pl_span(is_key ? e->spec->key_sha256 : e->roster->team, 32));
    if (is_key)
        (void)snprintf(json, sizeof(json), "{\"kind\":\"key\",\"spki_sha256\":\"%s\"}", hex);
    else
        (void)snprintf(json, sizeof(json), "{\"kind\":\"team\",\"team\":\"%s\",\"%s\":\"%s\"}", hex,
                       e->who.kind == PL_KIND_MEMBER ? "member" : "group", wish);
    PL_TRY(set_client(e, name, pl_span_str(json)));
    if (!pl_has_a_say(e->policy, e->who.own) &&
        !(pl_allowed_to(e->policy, e->who.own) & ~(e->ops | incidental)))
        return PL_OK;
    return pl_admin_refuse(e->app, PL_FAIL(POLICY_WEAK),
                           "a wildcard in the policy would give a new client more than this; "
                           "change it with `pleiad policy set`");
}

static pl_err add_operations(struct pl_access_edit *e, uint64_t ops)
{
    char reference[REFERENCE_SIZE], wish[2 * PL_POLICY_NAME], id[PL_POLICY_NAME + 1], json[256];
    const size_t rules = pl_policy_rules(e->policy);
    write_reference(reference, e);
    for (size_t i = 0; i < rules; i++) {
        const struct pl_rule_info rule = pl_policy_rule(e->policy, i);
        const struct pl_span text = rule_text(e->policy, i);
        if (!rule.deny && !rule.conditional && rule_names(e, i) &&
            pl_json_member(text, "to").n == strlen(reference) + strlen("[]"))
            return set_operations(e, i, text, rule.ops | ops);
    }
    (void)snprintf(wish, sizeof(wish), RULE_PREFIX "%s", principal(e)->name);
    choose_name(id, wish, e->policy, has_rule);
    (void)snprintf(json, sizeof(json), "{\"id\":\"%s\",\"to\":[%s]}", id, reference);
    return set_operations(e, rules, pl_span_str(json), ops);
}

/* Conditions that bind this principal stay, and those of other rules do not extend to it. */
static void say_conditions(struct pl_access_edit *e)
{
    for (size_t i = 0; i < pl_policy_rules(e->policy); i++) {
        const struct pl_rule_info rule = pl_policy_rule(e->policy, i);
        if (!rule.conditional || !(rule.ops & e->ops))
            continue;
        if (rule.deny || (rule.to & e->who.own))
            say_rule(e, "; the condition of", rule.id, " still applies");
        else
            say_rule(e, "; WITHOUT the condition that", rule.id, " sets for others");
    }
}

pl_err pl_access_allow(struct pl_access_edit *e)
{
    if (e->ops & pl_policy_never(e->policy))
        return pl_admin_refuse(e->app, PL_FAIL(POLICY_UNUSABLE),
                               "a rule denies this to everybody; see `pleiad key access`");
    if (!e->who.own)
        PL_TRY(add_principal(e));
    const uint64_t wanted = (e->ops | implied) & ~pl_policy_never(e->policy);
    const uint64_t lacking = wanted & ~pl_allowed_to(e->policy, e->who.own);
    if (lacking)
        PL_TRY(add_operations(e, lacking));
    say_who(e);
    pl_wr_str(&e->summary, " may ");
    pl_put_operations(&e->summary, wanted);
    say_conditions(e);
    return PL_OK;
}

/* ---- Disallowing ----------------------------------------------------------------------------- */

static pl_err leave_rule(struct pl_access_edit *e, size_t at)
{
    struct pl_wr others PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_MAX);
    struct pl_wr rule PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_MAX);
    struct pl_jw out = pl_jw(&others);
    char reference[REFERENCE_SIZE];
    write_reference(reference, e);
    pl_jw_open(&out, '[');
    PL_EACH_ELEMENT(name, pl_json_member(rule_text(e->policy, at), "to"))
        if (!pl_span_is(name.value, reference))
            pl_jw_raw(&out, name.value);
    pl_jw_close(&out, ']');
    PL_TRY(pl_wr_end(&others));
    PL_TRY(pl_json_with(&rule, rule_text(e->policy, at), "to", pl_wr_span(&others)));
    return set_rule(e, at, pl_wr_span(&rule));
}

/* Splitting a shared rule would add one, and vaults take a new rule for a widening. */
static pl_err narrow_rules(struct pl_access_edit *e, bool wildcards)
{
    for (size_t i = pl_policy_rules(e->policy); e->who.own && i-- > 0;) {
        const struct pl_rule_info rule = pl_policy_rule(e->policy, i);
        const bool ours = strncmp(rule.id, RULE_PREFIX, strlen(RULE_PREFIX)) == 0;
        const uint64_t left = rule.ops & ~e->ops;
        if (rule.deny || left == rule.ops || !(wildcards || rule_names(e, i)))
            continue;
        if (rule.to == e->who.own)
            PL_TRY(set_operations(e, i, rule_text(e->policy, i),
                                  ours && !(left & ~implied) && (e->ops & ~implied) ? 0 : left));
        else if (!wildcards && !(left & ~incidental))
            PL_TRY(leave_rule(e, i));
    }
    return PL_OK;
}

/* A client that only the policy knows stays while it does no harm, so that its name still means
 * something when the command is repeated. */
static pl_err remove_client(struct pl_access_edit *e)
{
    char reference[REFERENCE_SIZE], name[PL_POLICY_NAME + 1];
    if (!e->who.own || principal(e)->group != PL_GROUP_CLIENTS ||
        pl_has_a_say(e->policy, e->who.own) ||
        !pl_policy_guard_is_open(e->policy, PL_GUARD_CLIENTS))
        return PL_OK;
    const uint64_t left = pl_allowed_to(e->policy, e->who.own);
    write_reference(reference, e);
    if ((left & ~(e->ops | incidental)) || (!(left & e->ops) && (left || !e->who.kind)) ||
        pl_text_from(pl_policy_text(e->policy), reference).n)
        return PL_OK;
    (void)snprintf(name, sizeof(name), "%s", principal(e)->name);
    return set_client(e, name, (struct pl_span){0});
}

static void say_remains(struct pl_access_edit *e, uint64_t ops)
{
    const char *before = " through";
    pl_wr_str(&e->summary, " can STILL ");
    pl_put_operations(&e->summary, ops);
    for (size_t i = 0; i < pl_policy_rules(e->policy); i++) {
        const struct pl_rule_info rule = pl_policy_rule(e->policy, i);
        if (rule.deny || !(rule.ops & ops) || !(rule.to & e->who.all))
            continue;
        say_rule(e, before, rule.id, ", which is for ");
        pl_describe_who(&e->summary, e->policy, rule.to, e->roster);
        before = ", and through";
    }
}

pl_err pl_access_disallow(struct pl_access_edit *e)
{
    say_who(e);
    PL_TRY(narrow_rules(e, false));
    PL_TRY(remove_client(e));
    PL_TRY(narrow_rules(e, true));
    const uint64_t remaining = pl_allowed_to(e->policy, e->who.all) & e->ops;
    e->remains = remaining != 0;
    if (remaining) {
        say_remains(e, remaining);
    } else {
        pl_wr_str(&e->summary, " may not ");
        pl_put_operations(&e->summary, e->ops);
    }
    return PL_OK;
}
