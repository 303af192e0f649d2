/* Whether a verified JWT has a role's claims or service accounts. Only the role has patterns. */
#include "client/logins/logins.h"
#include "platform/input/input.h"

#include <stdio.h>
#include <string.h>

/* A star matches any run of characters, and every other character only itself. */
static bool glob_matches(const char *pattern, const char *text)
{
    const char *after_star = NULL, *resume = NULL;
    while (*text) {
        if (*pattern == '*') {
            after_star = ++pattern;
            resume = text;
        } else if (*pattern == *text) {
            pattern++;
            text++;
        } else if (after_star) {
            pattern = after_star;
            text = ++resume;
        } else {
            return false;
        }
    }
    return !pattern[strspn(pattern, "*")];
}

/* ---- Claims ---------------------------------------------------------------------------------- */

static bool is_number(struct pl_span value) { return strchr("-0123456789", value.p[0]); }

/* In version 1, a string of the role also matches a number or a boolean as that is written. */
static bool scalar_matches(struct pl_span allowed, struct pl_span value, unsigned version)
{
    char pattern[LOGIN_TEXT_SIZE], text[PL_TOKEN_TEXT];
    struct pl_json j;
    pl_json_init(&j, value);
    bool has_text = pl_json_str(&j, text, sizeof(text), 0, NULL);
    if (version == 1 && !strchr("\"{[n", value.p[0]))
        has_text = snprintf(text, sizeof(text), "%.*s", (int)value.n, (const char *)value.p) > 0;
    PL_EACH_ELEMENT(e, allowed)
        if (e.value.p[0] == '"' ? has_text && glob_matches(pl_login_text(pattern, e.value), text)
                                : pl_span_eq(e.value, value))
            return true;
    return false;
}

/* Vault matches no number inside a list, and so neither does version 2. */
static bool claim_matches(struct pl_span allowed, struct pl_span value, unsigned version)
{
    if (!value.n || value.p[0] != '[')
        return value.n && scalar_matches(allowed, value, version);
    PL_EACH_ELEMENT(e, value)
        if ((version == 1 || !is_number(e.value)) && scalar_matches(allowed, e.value, version))
            return true;
    return false;
}

/* Resolves ~0 and ~1 in place (RFC 6901 4). */
static void unescape_step(char *step)
{
    char *to = step;
    for (const char *p = step; *p; p++, to++) {
        if (p[0] == '~' && (p[1] == '0' || p[1] == '1'))
            *to = *++p == '0' ? '~' : '/';
        else
            *to = *p;
    }
    *to = '\0';
}

/* A name that starts with a slash is a path through nested objects. */
static struct pl_span find_claim(struct pl_span claims, const char *name, unsigned version)
{
    char member[PL_JSON_KEY_BYTES + 1];
    if (*name != '/')
        return pl_json_member(claims, name);
    const char *rest = name + 1;
    for (struct pl_span step; pl_text_item(&step, &rest, "/");) {
        snprintf(member, sizeof(member), "%.*s", (int)step.n, (const char *)step.p);
        if (version > 1)
            unescape_step(member);
        claims = pl_json_member(claims, member);
    }
    return claims;
}

pl_err pl_login_match_claims(const struct login_token *t, struct pl_span bound,
                             struct pl_span claims, unsigned version)
{
    char name[PL_JSON_KEY_BYTES + 1];
    struct pl_span allowed;
    struct pl_json j;
    pl_json_init(&j, bound);
    for (pl_json_object(&j); pl_json_key_copy(&j, name, sizeof(name));)
        if (!pl_json_raw(&j, &allowed) ||
            !claim_matches(allowed, find_claim(claims, name, version), version))
            return LOGIN_REFUSED("the claim %s of %s does not fit the role %s", name, t->subject,
                                 t->role);
    return pl_json_end(&j);
}

/* ---- Service accounts ------------------------------------------------------------------------ */

pl_err pl_login_match_account(struct login_token *t, struct pl_span accounts)
{
    static const char prefix[] = "system:serviceaccount:";
    char *account = t->subject + strlen(prefix), pattern[LOGIN_TEXT_SIZE];
    char *colon = strncmp(t->subject, prefix, strlen(prefix)) == 0 ? strchr(account, ':') : NULL;
    struct pl_json j;
    if (!colon || strchr(account, '/'))
        return LOGIN_REFUSED("%s is not a service account", t->subject);
    *colon = '/';
    memmove(t->subject, account, strlen(account) + 1);
    /* The pattern and the subject have one slash each, so no star can match that. */
    pl_json_init(&j, accounts);
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_str(&j, pattern, sizeof(pattern), 1, NULL);)
        if (glob_matches(pattern, t->subject))
            return PL_OK;
    return LOGIN_REFUSED("the role %s lacks the service account %s", t->role, t->subject);
}
