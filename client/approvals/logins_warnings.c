#include "client/approvals/logins_warnings.h"
#include "platform/marks.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

enum { TEXT_SIZE = 256, WARNINGS_MAX = 40 };

/* The bits of a rule's operations on paths. */
enum { READ = 1, WRITE = 2, DELETE = 4, LIST = 8, CONFIGURE = 16, DESTROY = 32, DENY = 64 };

#define NEVER "may never match: "

struct pattern {
    char text[TEXT_SIZE];
    bool is_path;
    unsigned operations;
};

struct review {
    pl_logins_warning *warn;
    void *arg;
    bool is_first_version;
    size_t warnings;
    char name[PL_JSON_KEY_BYTES + 1]; /* of the policy or the mount */
};

__attribute__((format(printf, 2, 3))) static void say(struct review *r, const char *format, ...)
{
    char text[4 * TEXT_SIZE];
    va_list args;
    if (++r->warnings > WARNINGS_MAX)
        return;
    va_start(args, format);
    vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    r->warn(r->arg, text);
}

static void begin(struct pl_json *j, struct pl_span object, const char *member)
{
    pl_json_init_wide(j, pl_json_member_wide(object, member));
}

static bool next_named(struct review *r, struct pl_json *j, struct pl_span *out)
{
    return pl_json_key_copy(j, r->name, sizeof(r->name)) && pl_json_raw(j, out);
}

/* ---- One pattern ----------------------------------------------------------------------------- */

static bool has_segment(const char *path, const char *segment)
{
    for (struct pl_span item; pl_text_item(&item, &path, "/");)
        if (pl_span_is(item, segment))
            return true;
    return false;
}

bool pl_logins_names_route(const char *path)
{
    static const char *const routes[] = {"/data/",   "/metadata/", "/subkeys/",
                                         "/delete/", "/undelete/", "/destroy/"};
    /* A mount may have several segments. */
    for (size_t i = 0; i < sizeof(routes) / sizeof(*routes); i++)
        if (strstr(path, routes[i]))
            return true;
    return false;
}

/* Version 1 has the patterns of fnmatch(3), which differ from Vault's. */
static const char *surprise_of_version_1(const struct pattern *p)
{
    const char *star = strchr(p->text, '*');
    if (strstr(p->text, "{{"))
        return NEVER "version 1 has no templates, but version 2 has " PL_LOGIN_TEMPLATE_NAMESPACE;
    if (!p->is_path && strchr(p->text, '/'))
        return NEVER "a key is named without its mount";
    if (p->is_path && *p->text == '/')
        return NEVER "a path starts with its mount, without a slash";
    if (has_segment(p->text, "+"))
        return NEVER "+ stands for one segment only with \"pleiad_logins\": 2";
    if (p->is_path && star && star[1])
        return "matches at any depth, because * also matches slashes; with \"pleiad_logins\": 2, + "
               "stands for exactly one segment";
    if (strpbrk(p->text, "?[\\"))
        return "matches other names than its own, because ? [ and \\ are special in version 1";
    return !p->is_path && strpbrk(p->text, ", ") ? "is split at its commas and spaces" : NULL;
}

/* Whether the name that fills a template could also take in the characters that follow it. */
static bool is_open_ended(const char *text, const char *template, const char *separators)
{
    for (const char *p = text; (p = strstr(p, template)); p++)
        if (!strchr(separators, p[strlen(template)]))
            return true;
    return false;
}

static const char *surprise_of_version_2(const struct pattern *p)
{
    const char last = p->text[strlen(p->text) - 1];
    if (*p->text == ' ' || last == ' ')
        return NEVER "it begins or ends with a space";
    if (p->operations & DENY && last == '/')
        return "refuses only the listing of that folder; add * for its secrets";
    if (strpbrk(p->text, "?[\\"))
        return NEVER "? [ and \\ stand for themselves in version 2";
    if (is_open_ended(p->text, PL_LOGIN_TEMPLATE_NAMESPACE, "/_.") ||
        is_open_ended(p->text, PL_LOGIN_TEMPLATE_ACCOUNT, "/_"))
        return "may reach what belongs to a longer name, such as shop-2 for shop; put / or _ after "
               "the template";
    return NULL;
}

static void review_pattern(struct review *r, const struct pattern *p)
{
    const char *surprise =
        r->is_first_version ? surprise_of_version_1(p) : surprise_of_version_2(p);
    const char *kind = p->operations & DENY ? "DENIAL of" : "rule for";
    if (surprise)
        say(r, "in the policy %s, the %s %s %s", r->name, kind, p->text, surprise);
    if (p->is_path && strncmp(p->text, "transit/", strlen("transit/")) == 0)
        say(r, "in the policy %s, the %s %s " NEVER "Transit's rights are given as keys, not paths",
            r->name, kind, p->text);
    if (p->is_path && (pl_logins_names_route(p->text) || strstr(p->text, "/data*") ||
                       strstr(p->text, "/metadata*")))
        say(r,
            "in the policy %s, the %s %s " NEVER "a path is written as for `vault kv get`, without "
            "the API's data/ or metadata/",
            r->name, kind, p->text);
}

/* ---- Two patterns ---------------------------------------------------------------------------- */

static bool lies_within(const struct pattern *narrow, const struct pattern *wide)
{
    const size_t n = strlen(wide->text) - 1;
    return wide->text[n] == '*' && narrow->is_path == wide->is_path &&
           strncmp(narrow->text, wide->text, n) == 0 && strcmp(narrow->text, wide->text) != 0;
}

/* Whether the narrow rule seems meant to add to the wide one, but replaces some of its rights. */
static bool displaces(unsigned narrow, unsigned wide, unsigned rivals)
{
    return narrow & rivals && narrow & ~wide && wide & ~narrow & rivals;
}

/* The narrow pattern lies within the wide one. */
static const char *surprise_of_overlap(const struct review *r, unsigned narrow, unsigned wide)
{
    if (r->is_first_version)
        return narrow != wide && !(narrow & ~wide)
                   ? "restricts nothing, because in version 1 it only adds to"
                   : NULL;
    if (narrow & DENY)
        return NULL;
    if (wide & DENY)
        return "allows nothing, because no rule overrides the denial of";
    if (narrow == READ && wide & WRITE && wide & (CONFIGURE | DESTROY))
        return "does not make it read-only unless it also has list, because it leaves configure "
               "and destroy to";
    return displaces(narrow, wide, READ | WRITE | DELETE) ||
                   displaces(narrow, wide, LIST | CONFIGURE | DESTROY)
               ? "is more specific, so it replaces the operations of"
               : NULL;
}

static void review_overlaps(struct review *r, const struct pattern *all, size_t n)
{
    for (size_t wide = 0; wide < n; wide++) {
        for (size_t i = 0; strchr(all[wide].text, '*') && i < n; i++) {
            const char *surprise = surprise_of_overlap(r, all[i].operations, all[wide].operations);
            if (surprise && lies_within(&all[i], &all[wide]))
                say(r, "in the policy %s, the rule for %s %s %s", r->name, all[i].text, surprise,
                    all[wide].text);
        }
    }
}

/* ---- The document ---------------------------------------------------------------------------- */

static unsigned operations_of(struct pl_span rule, bool of_paths)
{
    static const char *const words[] = {"read",      "write",   "delete",     "list",
                                        "configure", "destroy", PL_LOGIN_DENY};
    struct pl_span word;
    struct pl_json j;
    unsigned bits = 0;
    begin(&j, rule, "operations");
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_plain(&j, &word);)
        for (unsigned i = 0; i < sizeof(words) / sizeof(*words); i++)
            bits |= pl_span_is(word, words[i]) ? 1U << i : 0;
    return of_paths ? bits : bits & DENY;
}

static pl_err review_policy(struct review *r, struct pl_span rules)
{
    struct pl_wr all PL_CLEANUP(pl_wr_free) = pl_wr_heap(rules.n * sizeof(struct pattern));
    struct pl_json list;
    PL_EACH_ELEMENT(rule, rules) {
        struct pattern p = {.is_path = pl_json_member(rule.value, "paths").n};
        p.operations = operations_of(rule.value, p.is_path);
        begin(&list, rule.value, p.is_path ? "paths" : "keys");
        for (pl_json_array(&list);
             pl_json_item(&list) && pl_json_str(&list, p.text, sizeof(p.text), 1, NULL);) {
            review_pattern(r, &p);
            pl_wr_bytes(&all, pl_span(&p, sizeof(p)));
        }
    }
    PL_TRY(pl_wr_end(&all));
    review_overlaps(r, (const void *)all.p, all.n / sizeof(struct pattern));
    return PL_OK;
}

static void review_mount(struct review *r, struct pl_span mount)
{
    /* The issuers of the clusters of AWS, Google and Azure. */
    static const char *const rotating[] = {"//oidc.eks.", "//container.googleapis.com/",
                                           ".oic.prod-aks.azure.com/"};
    const struct pl_span issuer = pl_json_member_wide(mount, "issuer");
    for (size_t i = 0; issuer.n && i < sizeof(rotating) / sizeof(*rotating); i++)
        if (pl_json_member_wide(mount, "keys").n && pl_text_from(issuer, rotating[i]).n)
            say(r,
                "logins at the mount %s will fail once its provider rotates the cluster's keys; "
                "give jwks_url instead of keys",
                r->name);
}

pl_err pl_logins_warn_unescaped(struct pl_span document, pl_logins_warning *warn, void *arg)
{
    struct review r = {.warn = warn, .arg = arg};
    char more[TEXT_SIZE];
    struct pl_span value;
    struct pl_json j;
    r.is_first_version = pl_span_is(pl_json_member_wide(document, "pleiad_logins"), "1");
    begin(&j, document, "mounts");
    for (pl_json_object(&j); next_named(&r, &j, &value);)
        review_mount(&r, value);
    begin(&j, document, "policies");
    for (pl_json_object(&j); next_named(&r, &j, &value);)
        PL_TRY(review_policy(&r, value));
    if (r.warnings > WARNINGS_MAX) {
        snprintf(more, sizeof(more), "%zu further warnings are not shown",
                 r.warnings - WARNINGS_MAX);
        warn(arg, more);
    }
    return PL_OK;
}

pl_err pl_logins_warn(struct pl_span document, pl_logins_warning *warn, void *arg)
{
    struct pl_wr meant PL_CLEANUP(pl_wr_free) = pl_wr_heap(document.n + 1);
    pl_input_marks_unescape(&meant, document);
    PL_TRY(pl_wr_end(&meant));
    return pl_logins_warn_unescaped(pl_wr_span(&meant), warn, arg);
}
