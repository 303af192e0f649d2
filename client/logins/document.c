/* The schema of a logins document. */
#include "client/approvals/logins_warnings.h"
#include "client/logins/logins.h"
#include "platform/input/input.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

const char *pl_login_text(char out[static LOGIN_TEXT_SIZE], struct pl_span value)
{
    struct pl_json j;
    pl_json_init(&j, value.n ? value : PL_LIT("null"));
    if (!pl_json_str(&j, out, LOGIN_TEXT_SIZE, 0, NULL))
        out[0] = '\0';
    return out;
}

bool pl_login_optional_text(char out[static LOGIN_TEXT_SIZE], struct pl_span object,
                            const char *member)
{
    const struct pl_span value = pl_json_member(object, member);
    return *pl_login_text(out, value) || !value.n || pl_span_is(value, "null") ||
           pl_span_is(value, "\"\"");
}

unsigned pl_login_version(struct pl_span document)
{
    const struct pl_span version = pl_json_member_wide(document, "pleiad_logins");
    return pl_span_is(version, "1") ? 1 : pl_span_is(version, "2") ? 2 : 0;
}

bool pl_login_is_name(const char *name)
{
    const size_t n = strspn(name, LOGIN_WORD_CHARACTERS "/");
    return n && n < LOGIN_NAME_SIZE && !name[n] && name[0] != '/' && name[n - 1] != '/';
}

int64_t pl_login_ttl_s(struct pl_span value)
{
    char text[LOGIN_TEXT_SIZE];
    uint64_t s = 0, ms = 0;
    if (!value.n)
        return LOGIN_DEFAULT_TTL_S;
    if (pl_undecimal(&s, value) != PL_OK)
        s = pl_input_duration(&ms, pl_span_str(pl_login_text(text, value))) ? 0 : ms / 1000;
    return s <= PL_LIMIT_LOGIN_TTL_S ? (int64_t)s : 0;
}

/* ---- Containers ------------------------------------------------------------------------------ */

struct reader {
    struct pl_json j;
    struct pl_crypto *c;
    struct pl_span mount, secret_ids;
    struct login_index policies, role_ids; /* the latter of this mount */
    bool fills_templates;                  /* this mount */
    const struct member *role;             /* the members of this mount's roles */
    size_t mounts;
    unsigned version;
    bool denies, has_paths;     /* the rule that is being read */
    char text[LOGIN_TEXT_SIZE]; /* the last string or name */
    char cause[2 * LOGIN_TEXT_SIZE];
};

typedef void check_fn(struct reader *r); /* reads one value */

struct member {
    const char *name;
    check_fn *check;
    bool optional;
};

__attribute__((format(printf, 3, 4))) static void require(struct reader *r, bool condition,
                                                          const char *format, ...)
{
    va_list args;
    if (condition || r->j.err != PL_OK)
        return;
    va_start(args, format);
    vsnprintf(r->cause, sizeof(r->cause), format, args);
    va_end(args);
    pl_json_refuse(&r->j, PL_FAIL(JSON_VALUE));
}

static struct pl_span peek(const struct reader *r)
{
    struct pl_json j = r->j;
    struct pl_span value;
    return pl_json_raw(&j, &value) ? value : PL_LIT("null");
}

static void check_object(struct reader *r, const struct member *members)
{
    const struct pl_span object = peek(r);
    struct pl_span key;
    require(r, object.p[0] == '{', "expected an object");
    for (const struct member *m = members; m->name; m++)
        require(r, m->optional || pl_json_member_wide(object, m->name).n, "\"%s\" is missing",
                m->name);
    for (pl_json_object(&r->j); pl_json_key(&r->j, &key);) {
        const struct member *m = members;
        while (m->name && !pl_span_is(key, m->name))
            m++;
        require(r, m->name, "there is no such member here");
        if (m->name)
            m->check(r);
    }
}

static void check_list(struct reader *r, check_fn *each)
{
    require(r, peek(r).p[0] == '[', "expected a list");
    for (pl_json_array(&r->j); pl_json_item(&r->j);)
        each(r);
}

static void check_some(struct reader *r, check_fn *each)
{
    require(r, !pl_span_is(peek(r), "[]"), "the list is empty");
    check_list(r, each);
}

static void require_name(struct reader *r)
{
    require(r, pl_login_is_name(r->text), "a name has 1 to 63 of a-z A-Z 0-9 - _ . and inner /");
}

static void check_named(struct reader *r, check_fn *each)
{
    require(r, peek(r).p[0] == '{', "expected an object with a member for each name");
    for (pl_json_object(&r->j); pl_json_key_copy(&r->j, r->text, sizeof(r->text));) {
        require_name(r);
        each(r);
    }
}

static void check_text(struct reader *r)
{
    require(r, *pl_login_text(r->text, peek(r)), "expected a string of 1 to 255 bytes");
    pl_json_skip(&r->j);
}

/* The next value is this member of one of the role's secret ids. */
static void require_unique(struct reader *r, const char *member)
{
    const struct pl_span own = peek(r);
    struct pl_span other;
    struct pl_json j;
    size_t same = 0;
    pl_json_init_wide(&j, r->secret_ids);
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &other);)
        same += pl_span_eq(pl_json_member(other, member), own);
    require(r, same == 1, "another entry has the same %s", member);
}

/* ---- Policies -------------------------------------------------------------------------------- */

static void check_operation(struct reader *r)
{
    const char *known = r->has_paths ? PL_LOGIN_PATH_OPERATIONS : PL_LOGIN_KEY_OPERATIONS;
    const char *rest = known;
    bool found = false;
    check_text(r);
    require(r, strcmp(r->text, PL_LOGIN_DENY) != 0,
            r->version == 1 ? "a denial needs \"pleiad_logins\": 2"
                            : "deny must be the only operation of its rule");
    for (struct pl_span word; pl_text_item(&word, &rest, ", ");)
        found |= pl_span_is(word, r->text);
    require(r, found, "the operations are %s", known);
}

static void check_operations(struct reader *r)
{
    if (r->denies)
        pl_json_skip(&r->j);
    else
        check_some(r, check_operation);
}

static void check_pattern(struct reader *r)
{
    check_text(r);
    const char *fault = r->version > 1 ? pl_login_pattern_fault(r->text, r->has_paths) : NULL;
    require(r, !fault, "%s", fault ? fault : "");
    require(r, !r->denies || !pl_logins_names_route(r->text),
            "this would deny nothing, since a path is written without the API's route, such as "
            "data/ or destroy/; for a folder of that name, write + or end its name with *");
}

static void check_patterns(struct reader *r) { check_some(r, check_pattern); }

static void check_rule(struct reader *r)
{
    const bool has_keys = pl_json_member(peek(r), "keys").n;
    const struct member members[] = {{has_keys ? "keys" : "paths", check_patterns, false},
                                     {"operations", check_operations, false},
                                     {0}};
    r->has_paths = !has_keys;
    r->denies = r->version > 1 &&
                pl_span_is(pl_json_member(peek(r), "operations"), "[\"" PL_LOGIN_DENY "\"]");
    require(r, has_keys == !pl_json_member(peek(r), "paths").n, "a rule has either keys or paths");
    check_object(r, members);
}

static void check_rules(struct reader *r) { check_list(r, check_rule); }
static void check_policies(struct reader *r) { check_named(r, check_rules); }

/* ---- Roles ----------------------------------------------------------------------------------- */

static bool has_template(struct pl_span rules)
{
    return rules.n && (pl_text_from(rules, PL_LOGIN_TEMPLATE_NAMESPACE).n ||
                       pl_text_from(rules, PL_LOGIN_TEMPLATE_ACCOUNT).n);
}

static void check_policy_name(struct reader *r)
{
    check_text(r);
    const struct login_entry *policy = pl_login_find(&r->policies, pl_span_str(r->text));
    require(r, policy, "the document has no such policy");
    require(r, !policy || r->version == 1 || r->fills_templates || !has_template(policy->value),
            "this policy has a template, which only a role of the type kubernetes can fill");
}

static void check_policy_names(struct reader *r) { check_some(r, check_policy_name); }

static void check_ttl(struct reader *r)
{
    require(r, pl_login_ttl_s(peek(r)), "expected a duration from 1s to 24h");
    pl_json_skip(&r->j);
}

static void check_claim_value(struct reader *r)
{
    if (r->version > 1 && strchr("tf-0123456789", peek(r).p[0])) {
        pl_json_skip(&r->j);
        return;
    }
    check_text(r);
    require(r, r->text[strspn(r->text, "*")], "* may only be part of a longer value");
}

/* Every token that the mount accepts has the same issuer and audience, so those select nobody. */
static void check_claims(struct reader *r)
{
    struct pl_span key;
    bool selects = false;
    require(r, peek(r).p[0] == '{', "expected an object with a list of values for each claim");
    for (pl_json_object(&r->j); pl_json_key(&r->j, &key);) {
        selects |= !pl_span_is(key, "iss") && !pl_span_is(key, "aud");
        check_some(r, check_claim_value);
    }
    require(r, selects, "without a claim such as sub, all of the issuer's users have this role");
}

static void check_account(struct reader *r)
{
    check_text(r);
    const char *slash = strchr(r->text, '/');
    require(r, slash && slash > r->text && slash[1] && !strchr(slash + 1, '/'),
            "expected NAMESPACE/NAME");
    require(r, r->version == 1 || !r->text[strspn(r->text, PL_LOGIN_ACCOUNT_CHARACTERS "/*")],
            "Kubernetes' names have only a-z 0-9 - and ., and the only wildcard here is *");
}

static void check_accounts(struct reader *r) { check_some(r, check_account); }

static void check_role_id(struct reader *r)
{
    pl_login_text(r->text, peek(r));
    require(r, !pl_login_is_repeated(&r->role_ids, pl_span_str(r->text)),
            "another entry has the same role_id");
    check_text(r);
}

static void check_secret_name(struct reader *r)
{
    require_unique(r, "name");
    check_text(r);
    require_name(r);
}

static void check_digest(struct reader *r)
{
    require_unique(r, "sha256");
    check_text(r);
    require(r, strspn(r->text, "0123456789abcdef") == 64 && !r->text[64],
            "expected 64 lower-case hex digits, as `pleiad team secret-id` prints them");
}

static void check_time(struct reader *r)
{
    int64_t s;
    check_text(r);
    const char *fault = pl_input_time(&s, pl_span_str(r->text));
    require(r, !fault, "%s", fault ? fault : "");
}

static void check_secret_id(struct reader *r)
{
    static const struct member members[] = {{"name", check_secret_name, false},
                                            {"sha256", check_digest, false},
                                            {"expires", check_time, true},
                                            {0}};
    check_object(r, members);
}

static void check_secret_ids(struct reader *r)
{
    r->secret_ids = peek(r);
    check_list(r, check_secret_id);
}

static void check_role(struct reader *r)
{
    require(r, !strchr(r->text, '/'), "a role's name has no slash");
    check_object(r, r->role);
}

static void check_roles(struct reader *r)
{
    pl_login_index_free(&r->role_ids);
    const pl_err e = pl_login_index(&r->role_ids, peek(r), "role_id");
    if (e != PL_OK)
        pl_json_refuse(&r->j, e);
    check_named(r, check_role);
}

/* ---- Mounts ---------------------------------------------------------------------------------- */

static void check_url(struct reader *r)
{
    check_text(r);
    require(r, strncmp(r->text, "https://", 8) == 0 && r->text[8] && !strpbrk(r->text, " #"),
            "expected an https:// URL");
}

static void check_keys(struct reader *r)
{
    struct login_keys keys PL_CLEANUP(pl_login_keys_free) = {0};
    const struct login_mount mount = {.text = r->mount};
    const pl_err e = pl_login_keys_read(&keys, r->c, &mount, peek(r), (struct login_listener){0});
    require(r, !keys.has_private, "the document is public, so it may have no private key");
    require(r, e == PL_OK && keys.n,
            "expected a JWK Set with a public signing key: RSA of 2048 to 4096 bits, P-256, P-384, "
            "P-521 or Ed25519");
    pl_json_skip(&r->j);
}

static void check_ca(struct reader *r)
{
    const struct pl_span pem = peek(r);
    require(r, pl_json_member_wide(r->mount, "jwks_url").n, "ca goes with jwks_url");
    require(r,
            pem.p[0] == '"' && pl_text_from(pem, "-----BEGIN CERTIFICATE-----").n &&
                !pl_text_from(pem, "PRIVATE KEY").n,
            "expected certificates in PEM, and no private key");
    pl_json_skip(&r->j);
}

static void check_default_role(struct reader *r)
{
    check_text(r);
    require(r, pl_json_member_wide(pl_json_member_wide(r->mount, "roles"), r->text).n,
            "the mount has no such role");
}

static const struct member plain_mount[] = {
    {"type", check_text, false}, {"roles", check_roles, false}, {0}};
static const struct member issuer_mount[] = {
    {"type", check_text, false},   {"roles", check_roles, false},
    {"issuer", check_text, false}, {"default_role", check_default_role, true},
    {"keys", check_keys, true},    {"jwks_url", check_url, true},
    {"ca", check_ca, true},        {0}};

static const struct {
    const char *type;
    const struct member *mount;
    struct member role[5];
} methods[] = {
    {"kubernetes",
     issuer_mount,
     {{"audience", check_text, false},
      {"service_accounts", check_accounts, false},
      {"policies", check_policy_names, false},
      {"ttl", check_ttl, true}}},
    {"jwt",
     issuer_mount,
     {{"audience", check_text, false},
      {"claims", check_claims, false},
      {"policies", check_policy_names, false},
      {"ttl", check_ttl, true}}},
    {"approle",
     plain_mount,
     {{"role_id", check_role_id, false},
      {"secret_ids", check_secret_ids, false},
      {"policies", check_policy_names, false},
      {"ttl", check_ttl, true}}},
};

static void check_mount(struct reader *r)
{
    r->mount = peek(r);
    require(r, ++r->mounts <= LOGIN_MOUNTS_MAX, "a document has at most 32 mounts");
    require(r, strcmp(r->text, "cert") != 0 && strcmp(r->text, "token") != 0,
            "the names cert and token are reserved");
    pl_login_text(r->text, pl_json_member_wide(r->mount, "type"));
    r->fills_templates = strcmp(r->text, "kubernetes") == 0;
    for (size_t i = 0; i < sizeof(methods) / sizeof(*methods); i++) {
        if (strcmp(methods[i].type, r->text) != 0)
            continue;
        require(r,
                methods[i].mount != issuer_mount ||
                    !pl_json_member_wide(r->mount, "keys").n !=
                        !pl_json_member_wide(r->mount, "jwks_url").n,
                "give either keys or jwks_url");
        r->role = methods[i].role;
        check_object(r, methods[i].mount);
        return;
    }
    require(r, false, "a mount's type is kubernetes, jwt or approle");
}

static void check_mounts(struct reader *r) { check_named(r, check_mount); }

static void check_version(struct reader *r)
{
    require(r, r->version, "this release reads only the versions 1 and 2");
    pl_json_skip(&r->j);
}

static void reader_free(struct reader *r)
{
    pl_login_index_free(&r->policies);
    pl_login_index_free(&r->role_ids);
}

pl_err pl_logins_validate(struct pl_crypto *c, struct pl_span document)
{
    static const struct member members[] = {{"pleiad_logins", check_version, false},
                                            {"agents", check_text, false},
                                            {"policies", check_policies, false},
                                            {"mounts", check_mounts, false},
                                            {0}};
    struct reader r PL_CLEANUP(reader_free) = {.c = c, .version = pl_login_version(document)};
    char pointer[PL_JSON_POINTER_MAX];
    PL_TRY(pl_login_index(&r.policies, pl_json_member_wide(document, "policies"), NULL));
    pl_json_init_wide(&r.j, document);
    check_object(&r, members);
    const pl_err e = pl_json_end(&r.j);
    pl_json_pointer(&r.j, pointer, sizeof(pointer));
    return pl_hsm_explain(e, "at %s: %s; see pleiad-logins(5)", *pointer ? pointer : "the top",
                          r.cause);
}
