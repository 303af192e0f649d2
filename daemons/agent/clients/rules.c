/* The rules of a role in a logins document of version 2. They follow Vault's: the most specific
 * pattern that matches decides. Unlike there, no rule overrides a denial. */
#include "daemons/agent/clients/clients.h"
#include "private/deletions.h"
#include "private/logins.h"

#include <stdio.h>
#include <string.h>

/* A pattern of 255 bytes has at most ten templates, and each name has fewer than 255 bytes. */
enum { PATTERN_SIZE = 11 * 256 };

/* Vault's rules compete only if they are for the same route. These operations share one. */
#define KEY_ROUTE      "read, create, delete"
#define DATA_ROUTE     "read, write, delete"
#define METADATA_ROUTE "list, configure, destroy"

struct question {
    const json_t *peer;
    const char *member; /* of a rule: keys or paths */
    const char *operation;
    const char *rivals; /* only rules with one of these operations compete */
};

struct answer {
    char pattern[PATTERN_SIZE]; /* the most specific match; "": none */
    bool allowed, denied;
};

/* ---- Templates ------------------------------------------------------------------------------- */

static const char *subject_of(const json_t *peer)
{
    return json_string_value(json_object_get(peer, "subject"));
}

/* Such a name has no wildcard and no slash, and does not start with a dot. */
static bool is_kubernetes_name(const char *text, size_t n)
{
    return n && strspn(text, PL_LOGIN_ACCOUNT_CHARACTERS) == n && *text != '.';
}

pl_err agent_rules_check_subject(const json_t *token, const json_t *mount)
{
    const char *subject = subject_of(token);
    const char *type = json_string_value(json_object_get(mount, "type"));
    if (!type || strcmp(type, "kubernetes") != 0)
        return PL_OK;
    const size_t n = strcspn(subject, "/");
    if (subject[n] && is_kubernetes_name(subject, n) &&
        is_kubernetes_name(subject + n + 1, strlen(subject + n + 1)))
        return PL_OK;
    return agent_explain(PL_FAIL(DENIED), "Kubernetes allows no service account such as %s",
                         subject);
}

static bool skip(const char **text, const char *prefix)
{
    const bool found = strncmp(*text, prefix, strlen(prefix)) == 0;
    *text += found ? strlen(prefix) : 0;
    return found;
}

/* Returns the pattern with the names of the subject, NAMESPACE/NAME, in place of its templates. */
static const char *fill(char room[static PATTERN_SIZE], const char *pattern, const char *subject)
{
    if (!strstr(pattern, "{{"))
        return pattern;
    struct pl_wr w = pl_wr_fixed(room, PATTERN_SIZE);
    const size_t namespace_n = strcspn(subject, "/");
    PL_ASSERT(subject[namespace_n]); /* only Kubernetes' roles have templates */
    while (*pattern) {
        if (skip(&pattern, PL_LOGIN_TEMPLATE_NAMESPACE))
            pl_wr_bytes(&w, pl_span(subject, namespace_n));
        else if (skip(&pattern, PL_LOGIN_TEMPLATE_ACCOUNT))
            pl_wr_str(&w, subject + namespace_n + 1);
        else
            pl_wr_u8(&w, (uint8_t)*pattern++);
    }
    pl_wr_u8(&w, 0);
    PL_ASSERT(!w.bad);
    return room;
}

/* ---- Patterns -------------------------------------------------------------------------------- */

/* In a listing, + also matches the empty segment after a folder's last slash. */
static bool matches(const char *pattern, const char *name, bool lists)
{
    for (; *pattern && *pattern != '*'; pattern++) {
        const size_t n = *pattern == '+' ? strcspn(name, "/") : *pattern == *name;
        if (n == 0 && !(*pattern == '+' && lists))
            return false;
        name += n;
    }
    return *pattern == '*' || !*name;
}

static bool is_exact(const char *pattern) { return *pattern && !strpbrk(pattern, "+*"); }

static size_t count(const char *text, char c)
{
    size_t n = 0;
    for (; *text; text++)
        n += *text == c;
    return n;
}

/* Positive if `a` is more specific than `b`, by Vault's order of criteria. */
static int compare(const char *a, const char *b)
{
    const size_t criteria[][2] = {
        {is_exact(a), is_exact(b)},     {strcspn(a, "+*"), strcspn(b, "+*")},
        {count(b, '*'), count(a, '*')}, {count(b, '+'), count(a, '+')},
        {strlen(a), strlen(b)},
    };
    for (size_t i = 0; i < sizeof(criteria) / sizeof(*criteria); i++)
        if (criteria[i][0] != criteria[i][1])
            return criteria[i][0] > criteria[i][1] ? 1 : -1;
    return strcmp(a, b);
}

/* ---- Deciding -------------------------------------------------------------------------------- */

static bool has_any(const json_t *rule, const char *wanted)
{
    const json_t *operations = json_object_get(rule, "operations");
    for (size_t i = 0; i < json_array_size(operations); i++)
        if (agent_name_matches(wanted, json_string_value(json_array_get(operations, i))))
            return true;
    return false;
}

static void weigh(struct answer *a, const struct question *q, const json_t *rule,
                  const char *pattern)
{
    a->denied |= has_any(rule, PL_LOGIN_DENY);
    if (!has_any(rule, q->rivals))
        return;
    const int order = *a->pattern ? compare(pattern, a->pattern) : 1;
    if (order > 0)
        snprintf(a->pattern, sizeof(a->pattern), "%s", pattern);
    if (order >= 0)
        a->allowed = has_any(rule, q->operation) || (order == 0 && a->allowed);
}

static void ask(struct answer *out, const struct question *q, const char *name)
{
    const json_t *rules = json_object_get(q->peer, "allow");
    const char *subject = subject_of(q->peer);
    const bool lists = strcmp(q->operation, "list") == 0;
    char room[PATTERN_SIZE];
    out->pattern[0] = '\0';
    out->allowed = out->denied = false;
    for (size_t i = 0; i < json_array_size(rules); i++) {
        const json_t *rule = json_array_get(rules, i), *list = json_object_get(rule, q->member);
        for (size_t k = 0; k < json_array_size(list); k++) {
            const char *pattern = fill(room, json_string_value(json_array_get(list, k)), subject);
            if (matches(pattern, name, lists))
                weigh(out, q, rule, pattern);
        }
    }
}

bool agent_rules_permit_key(const json_t *token, const char *name, const char *operation)
{
    const struct question q = {token, "keys", operation,
                               agent_name_matches(KEY_ROUTE, operation) ? KEY_ROUTE : operation};
    struct answer a;
    /* The denial of a key must not be evaded through a key that holds one of its versions. */
    if (strstr(name, TRANSIT_OLDER_INFIX))
        return false;
    ask(&a, &q, name);
    return a.allowed && !a.denied;
}

bool agent_rules_permit_path(const json_t *token, const char *path, const char *right,
                             unsigned kv_version)
{
    struct question q = {token, "paths", right,
                         agent_name_matches(DATA_ROUTE, right) ? DATA_ROUTE : METADATA_ROUTE};
    char bare[PL_KV_PATH_MAX + 1];
    struct answer a, without_slash;
    if (kv_version != 2)
        q.rivals = PL_LOGIN_PATH_OPERATIONS;
    ask(&a, &q, path);
    const size_t n = strlen(path);
    if (n == 0 || path[n - 1] != '/')
        return a.allowed && !a.denied;
    /* A mount's settings also apply to the secrets that the role is denied. */
    if (strcmp(right, "list") != 0)
        return a.allowed && !a.denied && is_exact(a.pattern);
    /* Unless a rule names the folder exactly, Vault first looks it up without its slash. */
    snprintf(bare, sizeof(bare), "%.*s", (int)(n - 1), path);
    ask(&without_slash, &q, bare);
    const bool allowed =
        is_exact(a.pattern) || !*without_slash.pattern ? a.allowed : without_slash.allowed;
    return allowed && !a.denied && !without_slash.denied;
}
