/* Whether a credential gives a role. */
#include "client/logins/logins.h"
#include "platform/input/input.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

enum { SECRET_ID_MIN = 32 }; /* characters; its digest is public */

/* ---- JWT and Kubernetes ---------------------------------------------------------------------- */

static bool any_matches(struct pl_span patterns, const char *value)
{
    char pattern[LOGIN_TEXT_SIZE];
    struct pl_json j;
    size_t n = 0;
    pl_json_init(&j, patterns);
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_str(&j, pattern, sizeof(pattern), 1, &n);)
        if (strncmp(pattern, value, pattern[n - 1] == '*' ? n - 1 : n + 1) == 0)
            return true;
    return false;
}

/* A number or a boolean is compared as it is written. */
static bool scalar_matches(struct pl_span patterns, struct pl_span value)
{
    char text[LOGIN_TEXT_SIZE];
    if (!value.n || strchr("\"{[n", value.p[0]) || value.n >= sizeof(text))
        return any_matches(patterns, pl_login_text(text, value));
    snprintf(text, sizeof(text), "%.*s", (int)value.n, (const char *)value.p);
    return any_matches(patterns, text);
}

static bool claim_matches(struct pl_span patterns, struct pl_span value)
{
    struct pl_span item;
    struct pl_json j;
    if (!value.n || value.p[0] != '[')
        return scalar_matches(patterns, value);
    pl_json_init(&j, value);
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &item);)
        if (scalar_matches(patterns, item))
            return true;
    return false;
}

/* A name that starts with a slash is a path through nested objects. */
static struct pl_span find_claim(struct pl_span claims, const char *name)
{
    char member[PL_JSON_KEY_BYTES + 1];
    const char *rest = name + (*name == '/');
    for (struct pl_span step; pl_text_item(&step, &rest, *name == '/' ? "/" : "");) {
        snprintf(member, sizeof(member), "%.*s", (int)step.n, (const char *)step.p);
        claims = pl_json_member(claims, member);
    }
    return claims;
}

static pl_err match_claims(const struct login_token *t, struct pl_span bound, struct pl_span claims)
{
    char name[PL_JSON_KEY_BYTES + 1];
    struct pl_span key, patterns;
    struct pl_json j;
    pl_json_init(&j, bound);
    for (pl_json_object(&j); pl_json_key(&j, &key);) {
        snprintf(name, sizeof(name), "%.*s", (int)key.n, (const char *)key.p);
        if (!pl_json_raw(&j, &patterns) || !claim_matches(patterns, find_claim(claims, name)))
            return LOGIN_REFUSED("the claim %s of %s does not fit the role %s", name, t->subject,
                                 t->role);
    }
    return pl_json_end(&j);
}

/* Shortens the subject to NAMESPACE/NAME. */
static pl_err match_account(struct login_token *t, struct pl_span accounts)
{
    static const char prefix[] = "system:serviceaccount:";
    char *account = t->subject + strlen(prefix);
    char *colon = strncmp(t->subject, prefix, strlen(prefix)) == 0 ? strchr(account, ':') : NULL;
    if (!colon || strchr(account, '/'))
        return LOGIN_REFUSED("%s is not a service account", t->subject);
    *colon = '/';
    memmove(t->subject, account, strlen(account) + 1);
    return any_matches(accounts, t->subject)
               ? PL_OK
               : LOGIN_REFUSED("the role %s lacks the service account %s", t->role, t->subject);
}

static pl_err admit_jwt(struct login_token *t, struct pl_logins *l, struct login_mount *m,
                        struct pl_span role, const char *credential)
{
    const struct pl_span accounts = pl_json_member(role, "service_accounts");
    char audience[LOGIN_TEXT_SIZE], issuer[LOGIN_TEXT_SIZE];
    uint8_t claims[PL_TOKEN_TEXT];
    size_t n = 0;
    const pl_err e =
        pl_login_verify(l, m, pl_login_text(audience, pl_json_member(role, "audience")),
                        pl_trimmed(pl_span_str(credential)));
    if (pl_err_code(e) == PL_E_JWT_AUDIENCE)
        return pl_hsm_explain(e, "the role %s needs the audience %s", t->role, audience);
    if (pl_err_code(e) == PL_E_JWT_ISSUER)
        return pl_hsm_explain(e, "the role %s needs the issuer %s", t->role,
                              pl_login_text(issuer, pl_json_member(m->text, "issuer")));
    PL_TRY(e);
    const char *payload = credential + strcspn(credential, ".") + 1;
    PL_TRY(pl_unb64u(claims, sizeof(claims), &n, pl_span(payload, strcspn(payload, "."))));
    pl_login_text(t->subject, pl_json_member(pl_span(claims, n), "sub"));
    return accounts.n ? match_account(t, accounts)
                      : match_claims(t, pl_json_member(role, "claims"), pl_span(claims, n));
}

/* ---- AppRole --------------------------------------------------------------------------------- */

static pl_err digest_secret(char out[static 65], struct pl_crypto *c, struct pl_span secret)
{
    uint8_t digest[32];
    PL_TRY(pl_sha256_one(c, digest, secret));
    pl_hex(out, PL_ARR(digest));
    return PL_OK;
}

static pl_err admit_secret(struct login_token *t, struct pl_logins *l, struct pl_span role,
                           struct pl_span secret)
{
    char digest[65], expires[LOGIN_TEXT_SIZE];
    if (secret.n < SECRET_ID_MIN)
        return LOGIN_REFUSED("a secret id has at least %d characters", SECRET_ID_MIN);
    pthread_mutex_lock(&l->lock);
    const pl_err e = digest_secret(digest, l->crypto, secret);
    pthread_mutex_unlock(&l->lock);
    PL_TRY(e);
    const struct pl_span entry = pl_login_secret_entry(role, "sha256", digest);
    if (!entry.n)
        return LOGIN_REFUSED("the role %s has no such secret id", t->role);
    pl_login_text(t->subject, pl_json_member(entry, "name"));
    if (*pl_login_text(expires, pl_json_member(entry, "expires")) &&
        (pl_input_time(&t->expires_s, pl_span_str(expires)) || t->expires_s <= time(NULL)))
        return LOGIN_REFUSED("the secret id %s of the role %s has expired", t->subject, t->role);
    return PL_OK;
}

pl_err pl_logins_secret_id(const char *name, int64_t expires_s, struct pl_hsm_result **out_secret,
                           struct pl_hsm_result **out_entry)
{
    struct pl_wr random PL_CLEANUP(pl_wr_free) = pl_wr_heap(32);
    struct pl_wr secret PL_CLEANUP(pl_wr_free) = pl_wr_heap(LOGIN_TEXT_SIZE);
    struct pl_hsm_result *result PL_CLEANUP(pl_result_cleanup) = NULL;
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    char digest[65], expires[PL_TIME_LEN + 1] = "", entry[LOGIN_TEXT_SIZE];
    *out_secret = *out_entry = NULL;
    pl_hsm_enter();
    if (!pl_login_is_name(name))
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT),
                              "this is no name for a secret id; use 1 to 63 of a-z A-Z 0-9 - _ .");
    PL_REQUIRE(pl_wr_take(&random, 32), NO_MEMORY);
    PL_TRY(pl_entropy(random.p, random.n));
    pl_wr_str(&secret, "pls1.");
    pl_wr_b64u(&secret, pl_wr_span(&random));
    PL_TRY(pl_result_of(&result, &secret, 0));
    PL_TRY(pl_crypto_new(&c));
    PL_TRY(digest_secret(digest, c, pl_wr_span(&secret)));
    if (expires_s)
        pl_time_format(expires, expires_s);
    snprintf(entry, sizeof(entry), "{\"name\":\"%s\",\"sha256\":\"%s%s%s\"}", name, digest,
             expires_s ? "\",\"expires\":\"" : "", expires);
    PL_TRY(pl_result_deliver(out_entry, pl_result_new(pl_span_str(entry), 0)));
    *out_secret = result;
    result = NULL;
    return PL_OK;
}

/* ---- Any method ------------------------------------------------------------------------------ */

/* A role that has an id is found only by that. Sets t->role. */
static struct pl_span find_role(struct login_token *t, struct pl_span mount, struct pl_span wanted)
{
    char id[LOGIN_TEXT_SIZE];
    struct pl_span key, role;
    struct pl_json j;
    pl_json_init(&j, pl_json_member(mount, "roles"));
    for (pl_json_object(&j); pl_json_key(&j, &key);) {
        snprintf(t->role, sizeof(t->role), "%.*s", (int)key.n, (const char *)key.p);
        if (pl_json_raw(&j, &role) &&
            pl_span_is(wanted, *pl_login_text(id, pl_json_member(role, "role_id")) ? id : t->role))
            return role;
    }
    return (struct pl_span){0};
}

pl_err pl_logins_admit(struct pl_logins *l, const char *mount, const char *role,
                       const char *credential, struct pl_hsm_result **out)
{
    struct login_token t = {.expires_s = INT64_MAX};
    struct login_mount *m = pl_login_mount(l, mount);
    *out = NULL;
    pl_hsm_enter();
    if (!m)
        return LOGIN_REFUSED("the agent's logins have no such mount");
    const struct pl_span found = find_role(&t, m->text, pl_trimmed(pl_span_str(role)));
    if (!found.n) /* the text is not quoted, since it may be a misplaced secret */
        return LOGIN_REFUSED("the mount has no such role");
    memcpy(t.mount, m->name, sizeof(t.mount));
    PL_TRY(pl_json_member(found, "role_id").n
               ? admit_secret(&t, l, found, pl_trimmed(pl_span_str(credential)))
               : admit_jwt(&t, l, m, found, credential));
    return pl_login_issue(out, l, &t, pl_login_ttl_s(pl_json_member(found, "ttl")));
}
