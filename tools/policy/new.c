/* The policy is laid out for people, who are expected to edit it. Names are checked before they are
 * written, and the result is loaded as a vault would load it. */
#include "policy/rights.h"
#include "private/customers.h"
#include "tools/cli/data_grant.h"
#include "tools/policy/data_owner.h"
#include "tools/policy_new.h"

#include "platform/input/input.h"
#include "policy/team/builds.h"
#include "tools/client.h"
#include "tools/home.h"
#include "tools/team/team.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

enum { NAME_MAX_BYTES = 28, PART_MAX = 16384 };

/* What the users of a key may do, and whether the owner may rotate it. */
static const struct purpose {
    const char *word, *uses;
    bool rotates;
} purposes[] = {
    {"disk", "\"export\"", false},
    {"secret", "\"export\"", false},
    {"kv", "\"export\"", false},
    {"transit", "\"sign\", \"verify\", \"wrap\", \"unwrap\", \"mac\", \"mac_verify\", \"rotate\"",
     true},
    {"signing", "\"sign\"", true},
    {"encryption", "\"wrap\", \"unwrap\"", true},
    {"mac", "\"mac\", \"mac_verify\"", true},
    {"owner",
     "\"export\", \"sign\", \"verify\", \"wrap\", \"unwrap\", \"mac\", \"mac_verify\", \"derive\"",
     true},
};

/* The options that name principals, and their groups in the policy. */
static const struct group {
    const char *option, *word;
} apps = {"app", "apps"}, clients = {"client", "clients"}, approvers = {"approver", "managers"},
  auditors = {"auditor", "auditors"};

struct draft {
    struct tool *t;
    const struct purpose *purpose;
    struct pl_wr text;
    struct tool_team team;          /* open if the folder is a team's */
    struct tool_client client;      /* a principal in place of the options, if it has a name */
    struct pl_hsm_result *customer; /* what its policies share, if the folder is a customer's */
    bool reads_options;
    bool drafts_auditors;    /* the next roster adds the group `auditors` */
    const char *application; /* whose list of builds is the only app; NULL: those of --app */
    char approvals[128];     /* the member that asks for approvals; empty without approvers */
};

struct member {
    char name[PL_POLICY_NAME + 1];
    const char *path;
};

static void draft_free(struct draft *d)
{
    pl_wr_free(&d->text);
    tool_team_close(&d->team);
    pl_hsm_result_free(d->customer);
}

__attribute__((format(printf, 2, 3))) static void put(struct draft *d, const char *format, ...)
{
    char line[512];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(line, sizeof(line), format, args);
    va_end(args);
    pl_wr_str(&d->text, line);
}

static const char *nth_value(const struct draft *d, const struct group *g, unsigned i)
{
    if (g == &apps && d->application)
        return i == 0 ? d->application : NULL;
    if (d->reads_options)
        return tool_nth(d->t, g->option, i);
    return g == &clients && i == 0 ? d->client.name : NULL;
}

static unsigned count(const struct draft *d, const struct group *g)
{
    unsigned n = 0;
    while (nth_value(d, g, n))
        n++;
    return n;
}

/* A team's administrators look after the key. They are auditors, because managers approve. */
static const char *admins(const struct draft *d)
{
    return d->team.team ? ", \"auditors/admins\"" : "";
}

/* Parses NAME=FILE, or FILE, whose base name up to the first dot is then the name. */
static int parse_member(struct draft *d, struct member *out, const struct group *g, unsigned i)
{
    const char *value = nth_value(d, g, i), *name = value;
    if (g == &apps && d->application) {
        (void)snprintf(out->name, sizeof(out->name), "%s", value);
        out->path = value;
        return -1;
    }
    const char *equals = tool_exists(value) ? NULL : strchr(value, '=');
    out->path = equals ? equals + 1 : value;
    for (const char *at = value; !equals && *at; at++)
        if (at[0] == '/' && at[1] && at[1] != '/')
            name = at + 1;
    const size_t n = equals ? (size_t)(equals - value) : strcspn(name, "./");
    size_t copied = 0;
    for (; copied < n && copied < NAME_MAX_BYTES; copied++)
        out->name[copied] = (char)tolower((unsigned char)name[copied]);
    out->name[copied] = 0;
    if (n == 0 || strspn(out->name, "abcdefghijklmnopqrstuvwxyz0123456789-_") < n)
        return tool_usage(d->t,
                          "--%s %s: write NAME=FILE, with a name of 1 to %d characters from "
                          "a-z 0-9 - _",
                          g->option, value, (int)NAME_MAX_BYTES);
    return -1;
}

/* How many of the first n values of --app are builds of the application with this name. */
static unsigned count_builds(struct draft *d, const char *name, unsigned n)
{
    unsigned builds = 0;
    struct member m;
    for (unsigned i = 0; i < n; i++)
        builds += parse_member(d, &m, &apps, i) < 0 && strcmp(m.name, name) == 0;
    return builds;
}

/* Appends a JSON file as one line. */
static pl_err put_file(struct draft *d, const char *path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    PL_TRY(pl_input_read(&text, path, PART_MAX));
    pl_input_mail(&text);
    PL_TRY(pl_input_json_check(pl_wr_span(&text), path));
    PL_TRY(pl_input_json_strict(pl_wr_span(&text), path));
    PL_TRY(pl_input_document(&text, path));
    pl_input_compact(&text);
    pl_wr_bytes(&d->text, pl_wr_span(&text));
    return PL_OK;
}

/* A passkey or a login is given as the JSON of its principal; a JWK has no member "kind". */
static bool is_principal(const char *path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    return pl_input_read(&text, path, PART_MAX) == PL_OK &&
           pl_text_from(pl_wr_span(&text), "\"kind\"").n > 0;
}

static pl_err put_principal(struct draft *d, const struct group *g, const struct member *m)
{
    uint8_t digest[32];
    char hex[65];
    if (g == &apps) {
        const unsigned builds = count_builds(d, m->name, count(d, &apps));
        put(d, "{ \"kind\": \"tee\", \"profiles\": [\"%s%s\"", m->name,
            d->application ? "" : "-v1");
        for (unsigned version = 2; version <= builds; version++)
            put(d, ", \"%s-v%u\"", m->name, version);
        put(d, "] }");
        return PL_OK;
    }
    const char *kind = d->team.team ? tool_team_kind(&d->team, m->path) : NULL;
    if (d->client.name)
        kind = d->client.kind;
    if (kind) {
        put(d, "{ \"kind\": \"team\", \"%s\": \"%s\", \"team\": \"%064d\" }", kind, m->path, 0);
        return PL_OK;
    }
    if (is_principal(m->path))
        return put_file(d, m->path);
    PL_TRY(tool_key_digest(digest, m->path));
    pl_hex(hex, PL_ARR(digest));
    put(d, "{ \"kind\": \"key\", \"spki_sha256\": \"%s\" }", hex);
    return PL_OK;
}

static struct pl_span customers_part(const struct draft *d, const char *name)
{
    return pl_json_member(pl_span_str(pl_hsm_result_bytes(d->customer, NULL)), name);
}

static void put_operator(struct draft *d, const char *after)
{
    const struct pl_span team = pl_json_member(customers_part(d, "customer"), "team");
    put(d, "\n      \"operator\": { \"kind\": \"team\", \"group\": \"admins\", \"team\": %.*s }%s",
        (int)team.n, (const char *)team.p, after);
}

/* A customer's own auditors read its log, and the operator does not. */
static void put_customers_auditors(struct draft *d)
{
    struct member m;
    for (unsigned i = 0; i < count(d, &auditors) && parse_member(d, &m, &auditors, i) < 0; i++)
        put(d, ", \"auditors/%s\"", m.name);
    put(d, "] },\n    { \"id\": \"upkeep\", \"allow\": [\"describe\", \"list\", \"read_policy\"], "
           "\"to\": [\"auditors/operator\"] }\n  ],\n");
}

static void put_acceptance(struct draft *d)
{
    put(d, "  \"vault_profiles\": ");
    pl_wr_bytes(&d->text, customers_part(d, "vault_profiles"));
    put(d, ",\n  \"customer\": ");
    pl_wr_bytes(&d->text, customers_part(d, "customer"));
    put(d, ",\n");
}

static bool option_names_auditors(const struct draft *d, const struct group *g)
{
    const char *value;
    for (unsigned i = 0; (value = nth_value(d, g, i)); i++) {
        const char *equals = strchr(value, '=');
        if (strcmp(equals ? equals + 1 : value, "auditors") == 0 ||
            strstr(value, "auditors=") == value)
            return true;
    }
    return false;
}

/* Whether the team has the group `auditors`, and no option has given it a place in the policy. */
static bool adds_auditors(const struct draft *d)
{
    const char *kind = d->team.team ? tool_team_kind(&d->team, "auditors") : NULL;
    const bool exists = d->drafts_auditors || (kind && strcmp(kind, "group") == 0);
    return exists && !option_names_auditors(d, &auditors) &&
           !option_names_auditors(d, &approvers) && !option_names_auditors(d, &clients);
}

static void put_team_group(struct draft *d, const char *name, const char *after)
{
    put(d, "\n      \"%s\": { \"kind\": \"team\", \"group\": \"%s\", \"team\": \"%064d\" }%s", name,
        name, 0, after);
}

/* Reports a bad name before count_builds() would report it again. */
static int check_names(struct draft *d, const struct group *g)
{
    struct member m;
    int code = -1;
    for (unsigned i = 0; code < 0 && i < count(d, g); i++)
        code = parse_member(d, &m, g, i);
    return code;
}

static int put_members(struct draft *d, const struct group *g)
{
    const unsigned n = count(d, g);
    int code = check_names(d, g);
    for (unsigned i = 0; code < 0 && i < n; i++) {
        struct member m;
        code = parse_member(d, &m, g, i);
        if (code >= 0 || (g == &apps && count_builds(d, m.name, i)))
            continue;
        put(d, "%s\n      \"%s\": ", i ? "," : "", m.name);
        const pl_err e = put_principal(d, g, &m);
        if (e != PL_OK)
            return tool_fail(d->t, m.path, e);
    }
    put(d, "%s", n ? "\n    }" : "");
    return code;
}

static int put_group(struct draft *d, const struct group *g)
{
    const unsigned n = count(d, g);
    const bool has_admins = g == &auditors && d->team.team;
    const bool has_operator = g == &auditors && d->customer;
    if (n || has_admins || has_operator)
        put(d, ",\n    \"%s\": {", g->word);
    if (has_operator)
        put_operator(d, n ? "," : "\n    }");
    if (has_admins && adds_auditors(d))
        put_team_group(d, "auditors", ",");
    if (has_admins)
        put_team_group(d, "admins", n ? "," : "\n    }");
    return put_members(d, g);
}

static int put_reference(struct draft *d)
{
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    put(d, "  \"profiles\": {\n    \"%s\": ", d->application);
    pl_err e = pl_crypto_new(&c);
    if (e == PL_OK)
        e = pl_reference_write(&d->text, c, d->application);
    put(d, "\n  },\n");
    return e == PL_OK ? -1 : tool_fail(d->t, d->application, e);
}

static int put_profiles(struct draft *d)
{
    const unsigned n = count(d, &apps);
    if (d->application)
        return put_reference(d);
    for (unsigned i = 0; i < n; i++) {
        struct member m;
        const int code = parse_member(d, &m, &apps, i);
        if (code >= 0)
            return code;
        put(d, "%s\n    \"%s-v%u\": ", i == 0 ? "  \"profiles\": {" : ",", m.name,
            count_builds(d, m.name, i + 1));
        const pl_err e = put_file(d, m.path);
        if (e != PL_OK)
            return tool_fail(d->t, m.path, e);
    }
    put(d, "%s", n ? "\n  },\n" : "");
    return -1;
}

/* Adds the whole group to a list of principals, if it has members. */
static void put_wildcard(struct draft *d, const struct group *g, bool first)
{
    if (count(d, g))
        put(d, "%s\"%s/*\"", first ? "" : ", ", g->word);
}

static void put_users(struct draft *d)
{
    put_wildcard(d, &apps, true);
    put_wildcard(d, &clients, count(d, &apps) == 0);
}

/* The values behind the agent's KV mounts are many, so no vault lists them, and their users destroy
 * them. */
static bool is_kv(const struct draft *d) { return strcmp(d->purpose->word, "kv") == 0; }

/* Agents create these keys for their clients, and delete them too. */
static bool is_for_agents(const struct draft *d)
{
    return is_kv(d) || strcmp(d->purpose->word, "transit") == 0;
}

static bool guards_uses(const struct draft *d)
{
    return d->approvals[0] && !tool_flag(d->t, "unattended");
}

/* A rotation is a change, so it needs the approvals. */
static void put_rotation(struct draft *d)
{
    put(d, "    { \"id\": \"rotate\", \"allow\": [\"rotate\"], \"to\": [\"owner/*\"%s]", admins(d));
    if (d->approvals[0])
        put(d, ",\n      \"when\": { %s }", d->approvals);
    put(d, " },\n");
}

static void put_operations(struct draft *d)
{
    const bool has_users = count(d, &apps) + count(d, &clients) > 0;
    const char *list = is_kv(d) ? "" : "\"list\", ";
    put(d, "  \"operations\": [\n    { \"id\": \"use\", \"allow\": [%s], \"to\": [%s",
        d->purpose->uses, has_users ? "" : "\"owner/*\"");
    put_users(d);
    if (guards_uses(d))
        put(d, "],\n      \"when\": { %s } },\n", d->approvals);
    else
        put(d, "] },\n");
    if (strcmp(d->purpose->word, "signing") == 0) {
        put(d, "    { \"id\": \"verify\", \"allow\": [\"verify\"], \"to\": [\"owner/*\"%s",
            has_users ? ", " : "");
        put_users(d);
        put(d, "] },\n");
    }
    if (d->purpose->rotates)
        put_rotation(d);
    if (has_users) { /* read_policy lets a user request approvals */
        put(d,
            "    { \"id\": \"find\", \"allow\": [\"describe\", %s\"read_policy\"], "
            "\"to\": [",
            list);
        put_users(d);
        put(d, "] },\n");
    }
    put(d,
        "    { \"id\": \"inspect\", \"allow\": [\"describe\", %s\"read_policy\", "
        "\"audit\"], \"to\": [\"owner/*\"",
        list);
    put_wildcard(d, &approvers, false);
    if (d->customer)
        put_customers_auditors(d);
    else
        put(d, "%s] }\n  ],\n",
            count(d, &auditors) || adds_auditors(d) ? ", \"auditors/*\"" : admins(d));
}

/* The owner may change everything, with the approvals: otherwise the owner could remove the
 * approvers. Restricting the key needs no approval. */
static void put_mutability(struct draft *d)
{
    put(d, "  \"staging\": { \"by\": [\"owner/*\"%s",
        d->customer ? ", \"auditors/operator\"" : admins(d));
    put_wildcard(d, &apps, false);
    put(d, "] },\n  \"mutability\": {\n");
    for (enum pl_guard g = PL_GUARD_OWNER; g <= PL_GUARD_MUTABILITY; g++)
        put(d, "    \"%s\": { \"by\": [\"owner/*\"]%s%s },\n", pl_guard_word(g),
            d->approvals[0] ? ", " : "", d->approvals);
    put(d, "    \"lifecycle_acts\": { \"by\": [\"owner/*\"%s", is_for_agents(d) ? ", " : "");
    if (is_for_agents(d))
        put_users(d);
    put(d, "]%s%s },\n", d->approvals[0] ? ", " : "", d->approvals);
    if (d->team.team)
        put(d, "    \"transfer\": { \"by\": [\"auditors/admins\"%s] },\n",
            is_for_agents(d) && !is_kv(d) ? ", \"clients/*\"" : ""); /* for the first replicas */
    if (d->customer)
        put(d, "    \"transfer\": { \"by\": [\"auditors/operator\"] },\n");
    put(d, "    \"narrow\": { \"by\": [\"owner/*\"%s", admins(d));
    put_wildcard(d, &approvers, false);
    put(d, "] }\n  }\n");
}

/* A key with approvers must accept updates in place explicitly, or the team's vaults refuse it. */
static void put_placement(struct draft *d)
{
    const struct pl_span replicas = tool_roster_field(&d->team, "replicas");
    put(d, "  \"vault_profiles\": { \"team\": { \"team\": \"%064d\" } },\n", 0);
    put(d, "  \"lifecycle\": { \"recoverable\": true");
    if (d->approvals[0])
        put(d, ", \"unlock\": { \"team\": \"%064d\" }", 0);
    if (d->purpose->rotates)
        put(d, ", \"replicas\": %.*s", (int)replicas.n, (const char *)replicas.p);
    put(d, " },\n");
}

static int write_policy(struct draft *d)
{
    static const struct group *const groups[] = {&approvers, &auditors, &apps, &clients};
    put(d,
        "{\n  \"pleiad_policy\": 1,\n  \"salt\": \"AAAAAAAAAAAAAAAAAAAAAA\",\n  \"principals\": {\n"
        "    \"owner\": {\n      %s: \"%064d\" }\n    }",
        d->team.team ? "\"team\": { \"kind\": \"team\", \"team\""
                     : "\"me\": { \"kind\": \"key\", \"spki_sha256\"",
        0);
    for (size_t i = 0; i < sizeof(groups) / sizeof(*groups); i++) {
        const int code = put_group(d, groups[i]);
        if (code >= 0)
            return code;
    }
    put(d, "\n  },\n  \"owner_quorum\": 1,\n");
    const int code = put_profiles(d);
    if (code >= 0)
        return code;
    if (d->team.team)
        put_placement(d);
    if (d->customer)
        put_acceptance(d);
    put_operations(d);
    put_mutability(d);
    put(d, "}");
    return -1;
}

/* Owners sign it without the team's folder, so it has the team's id in place of zeros. Every copy
 * of every key has this text, so it is short. */
static int write_data_owners_template(struct draft *d)
{
    char team[2 * PL_ID_BYTES + 1];
    struct member app;
    if (!d->team.team || !count(d, &apps) || !d->purpose->rotates ||
        count(d, &clients) + count(d, &approvers) + count(d, &auditors) > 0)
        return tool_usage(d->t, "--data-owner needs a team's folder, the kind encryption, signing "
                                "or mac, and --app; it takes no other principals");
    int code = parse_member(d, &app, &apps, 0);
    if (code >= 0)
        return code;
    pl_hex(team, PL_ARR(pl_team_about(d->team.team)->id));
    put(d, "{\n  \"pleiad_policy\": 1,\n  \"salt\": \"AAAAAAAAAAAAAAAAAAAAAA\",\n");
    put(d, "  \"data_owner\": { \"app\": \"%s\", \"team\": \"%s\" },\n", app.name, team);
    put(d,
        "  \"principals\": {\n    \"owner\": {\n"
        "      \"user\": { \"kind\": \"key\", \"spki_sha256\": \"%064d\" }\n    },\n",
        0);
    put(d,
        "    \"auditors\": {\n"
        "      \"admins\": { \"kind\": \"team\", \"group\": \"admins\", \"team\": \"%s\" }\n    }",
        team);
    code = put_group(d, &apps);
    put(d, "\n  },\n");
    if (code < 0)
        code = put_profiles(d);
    if (code < 0)
        code = tool_put_owned_placement(d->t, &d->text, d->team.team);
    put(d,
        "  \"operations\": [\n"
        "    { \"id\": \"use\", \"allow\": [%s%s, \"describe\"], \"to\": [\"apps/*\"] },\n",
        d->purpose->uses, strcmp(d->purpose->word, "signing") == 0 ? ", \"verify\"" : "");
    put(d, "    { \"id\": \"inspect\", \"allow\": [\"describe\", \"list\", \"read_policy\", "
           "\"audit\"], "
           "\"to\": [\"owner/*\", \"auditors/*\"] }\n  ],\n"
           "  \"mutability\": { \"transfer\": { \"by\": [\"auditors/admins\", \"apps/*\"] } }\n}");
    return code;
}

/* The option's file that a JSON pointer into the policy leads to; NULL if there is none. */
static const char *source_of(struct draft *d, const char *pointer)
{
    static const struct group *const groups[] = {&approvers, &auditors, &apps, &clients};
    for (size_t g = 0; g < sizeof(groups) / sizeof(*groups); g++) {
        for (unsigned i = 0; i < count(d, groups[g]); i++) {
            struct member m;
            char own[96];
            if (parse_member(d, &m, groups[g], i) >= 0)
                return NULL;
            const int n = groups[g] == &apps ? snprintf(own, sizeof(own), "/profiles/%s-v%u",
                                                        m.name, count_builds(d, m.name, i + 1))
                                             : snprintf(own, sizeof(own), "/principals/%s/%s",
                                                        groups[g]->word, m.name);
            if (strncmp(pointer, own, (size_t)n) == 0 && (!pointer[n] || pointer[n] == '/'))
                return m.path;
        }
    }
    return NULL;
}

static int check_policy(struct draft *d)
{
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    struct pl_policy *policy PL_CLEANUP(pl_policy_cleanup) = NULL;
    struct pl_refusal why = {.pointer = ""};
    pl_err e = pl_wr_end(&d->text);
    if (e == PL_OK)
        e = pl_crypto_new(&c);
    if (e == PL_OK)
        e = pl_policy_load(&policy, c, pl_wr_span(&d->text), &why);
    if (e == PL_OK)
        e = pl_policy_check_new(policy, NULL, UINT64_MAX, &why);
    if (e == PL_OK)
        return -1;
    const char *source = source_of(d, why.pointer);
    const bool has_cause = !why.is_generic;
    return tool_fail_with(d->t, source ? source : "the new policy", e, "%s%s(the policy's %s)",
                          has_cause ? why.text : "", has_cause ? " " : "", why.pointer);
}

static const struct purpose *find_purpose(const char *word)
{
    for (size_t i = 0; i < sizeof(purposes) / sizeof(*purposes); i++)
        if (strcmp(word, purposes[i].word) == 0)
            return &purposes[i];
    return NULL;
}

static int write_for_team(struct pl_wr *out, struct draft *d, const char *kind)
{
    d->purpose = find_purpose(kind);
    d->text = pl_wr_heap((size_t)2 * PL_POLICY_BYTES);
    PL_ASSERT(d->purpose);
    const int code = write_policy(d);
    put(d, "\n");
    *out = d->text;
    return code < 0 ? check_policy(d) : code;
}

int tool_policy_for_client(struct tool *t, struct pl_wr *out, const struct tool_team *team,
                           const char *kind, struct tool_client client, bool has_auditors)
{
    struct draft d = {.t = t, .team = *team, .client = client, .drafts_auditors = has_auditors};
    return write_for_team(out, &d, kind);
}

int tool_policy_for_application(struct tool *t, struct pl_wr *out, const struct tool_team *team,
                                const char *kind, const char *application)
{
    struct draft d = {.t = t, .team = *team, .application = application};
    return write_for_team(out, &d, kind);
}

static int read_application(struct draft *d)
{
    struct tool *t = d->t;
    d->application = tool_text(t, "application");
    if (!d->application)
        return -1;
    if (!pl_is_policy_name(pl_span_str(d->application)))
        return tool_usage(t, "--application takes a name of 1 to 31 of a-z A-Z 0-9 - _ .");
    if (tool_text(t, "app") || tool_text(t, "approver") || tool_flag(t, "data-owner"))
        return tool_usage(t, "the team's quorum alone decides on the builds of --application, so "
                             "it takes no --app, --approver or --data-owner");
    if (!pl_team_is_folder(tool_home_name(t)))
        return tool_usage(t, "only a team keeps lists of builds; name a build with --app");
    return -1;
}

static int read_options(struct draft *d)
{
    struct tool *t = d->t;
    d->purpose = find_purpose(t->args[0]);
    if (!d->purpose)
        return tool_usage(t,
                          "KIND is owner, disk, secret, kv, transit, signing, encryption or mac");
    if (strcmp(d->purpose->word, "disk") == 0 && count(d, &apps) == 0)
        return tool_usage(
            t, "a disk needs --application, or --app NAME=PROFILE with the profile of the machine "
               "that opens it");
    if (strcmp(d->purpose->word, "owner") == 0 && count(d, &apps) + count(d, &clients) > 0)
        return tool_usage(t, "only the owner uses a key under this policy; for --app and --client, "
                             "choose the kind disk, secret, signing, encryption or mac");
    const unsigned have = count(d, &approvers);
    if (is_for_agents(d) && (have || !count(d, &clients)))
        return tool_usage(t,
                          "%s needs --client, the team's group or member that runs the agents, "
                          "and takes no --approver",
                          d->purpose->word);
    const uint64_t need = tool_number(t, "approvals", have < 2 ? have : 2);
    if (need > have)
        return tool_usage(t, "--approvals is %u, but --approver names only %u", (unsigned)need,
                          have);
    if (need > 0)
        (void)snprintf(
            d->approvals, sizeof(d->approvals),
            "\"approvals\": { \"of\": [\"managers/*\"], \"at_least\": %u, \"fresh_for\": \"15m\" }",
            (unsigned)need);
    return -1;
}

static int check_risks(const struct draft *d)
{
    if (tool_flag(d->t, "unattended") && !d->approvals[0])
        return tool_usage(d->t, "--unattended goes with --approver");
    if (tool_flag(d->t, "unlockable") && !tool_flag(d->t, "data-owner"))
        return tool_usage(d->t, "--unlockable goes with --data-owner");
    return -1;
}

static int begin_for_customer(struct draft *d)
{
    const char *kind = d->purpose->word;
    if ((strcmp(kind, "disk") != 0 && strcmp(kind, "secret") != 0) || tool_flag(d->t, "data-owner"))
        return tool_usage(d->t, "a customer has only split secrets, so KIND is disk or secret");
    const pl_err e = pl_customer_policy_parts(tool_home_name(d->t), &d->customer);
    return e == PL_OK ? -1 : tool_use_fail(d->t, NULL, e);
}

static int check_for_customer(struct draft *d)
{
    const pl_err e = pl_customer_check_policy(tool_home_name(d->t),
                                              (struct pl_bytes){d->text.p, d->text.n}, "me");
    return e == PL_OK ? -1 : tool_use_fail(d->t, "the new policy", e);
}

static int read_folder(struct draft *d)
{
    if (pl_team_is_folder(tool_home_name(d->t)))
        return tool_team_begin(d->t, &d->team);
    return pl_customer_is_folder(tool_home_name(d->t)) ? begin_for_customer(d) : -1;
}

int tool_policy_new_run(struct tool *t)
{
    struct draft d PL_CLEANUP(draft_free) = {
        .t = t, .text = pl_wr_heap(2 * PL_POLICY_BYTES), .reads_options = true};
    int code = read_application(&d);
    if (code < 0)
        code = read_options(&d);
    if (code < 0)
        code = check_risks(&d);
    if (code < 0)
        code = read_folder(&d);
    if (code < 0)
        code = tool_flag(t, "data-owner") ? write_data_owners_template(&d) : write_policy(&d);
    if (code < 0)
        code = check_policy(&d);
    if (code < 0 && d.customer)
        code = check_for_customer(&d);
    if (code >= 0)
        return code;
    if (d.team.team && d.approvals[0])
        tool_note(t, "The policy accepts updates in place, so the administrators and a vault's "
                     "host together can bypass the approvers. To prevent that, remove "
                     "lifecycle.unlock and create the key in sealed vaults.");
    pl_wr_u8(&d.text, 0);
    pl_err e = pl_wr_end(&d.text);
    if (e == PL_OK && tool_flag(t, "data-owner"))
        e = tool_data_grant_print(stderr, (struct pl_bytes){d.text.p, d.text.n - 1},
                                  (struct pl_bytes){0}, true);
    return e == PL_OK ? tool_deliver(t, (const char *)d.text.p) : tool_fail(t, "the new policy", e);
}

const struct tool_opt tool_policy_new_opts[] = {
    {.name = "application",
     .arg = TOOL_TEXT,
     .meta = "NAME",
     .help = "let the builds in the team's list for this application use the key"},
    {.name = "app",
     .arg = TOOL_TEXT,
     .meta = "[NAME=]PROFILE",
     .repeats = true,
     .help = "an attested application or machine that may use the key"},
    {.name = "client",
     .arg = TOOL_TEXT,
     .meta = "[NAME=]KEY",
     .repeats = true,
     .help = "a client that may use the key: its public key, certificate or folder, or a team's "
             "member or group"},
    {.name = "approver",
     .arg = TOOL_TEXT,
     .meta = "[NAME=]KEY",
     .repeats = true,
     .help = "a person who approves uses and changes: their key, or their passkey's principal"},
    {.name = "approvals",
     .arg = TOOL_NUMBER,
     .meta = "N",
     .min = 1,
     .max = 16,
     .help = "approvals needed (default 2, or 1 with a single approver)"},
    {.name = "unattended",
     .arg = TOOL_FLAG,
     .help = "let uses go without approval, so that the approvers approve only changes"},
    {.name = "auditor",
     .arg = TOOL_TEXT,
     .meta = "[NAME=]KEY",
     .repeats = true,
     .help = "a person who may read the policy and the audit log"},
    {.name = "data-owner",
     .arg = TOOL_FLAG,
     .help = "write a template under which each user of the first --app owns a key"},
    {.name = "unlockable",
     .arg = TOOL_FLAG,
     .help = "with --data-owner: use vaults that the team can open, and back the keys up"},
    {.name = "out", .arg = TOOL_FILE, .meta = "FILE", .help = "write to a new file"},
    TOOL_HOME_OPT,
    {0},
};
