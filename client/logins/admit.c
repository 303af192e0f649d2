/* Whether a credential gives a role. */
#include "client/logins/logins.h"
#include "platform/input/input.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

enum { SECRET_ID_MIN = 32 }; /* characters; its digest is public */

/* ---- JWT and Kubernetes ---------------------------------------------------------------------- */

/* Google issues tokens both with and without the scheme. Vault and version 2 tell them apart. */
static bool is_issuer(const char *named, const char *issuer, unsigned version)
{
    return strcmp(named, issuer) == 0 ||
           (version == 1 && strcmp(named, "accounts.google.com") == 0 &&
            strcmp(issuer, "https://accounts.google.com") == 0);
}

static pl_err admit_jwt(struct login_token *t, struct pl_logins *l, struct login_mount *m,
                        struct pl_span role, struct pl_span credential)
{
    const struct pl_span accounts = pl_json_member(role, "service_accounts");
    char audience[LOGIN_TEXT_SIZE], issuer[LOGIN_TEXT_SIZE], named[LOGIN_TEXT_SIZE];
    struct login_jwt jwt;
    PL_TRY(pl_login_jwt_read(&jwt, credential, l->version));
    pl_login_text(issuer, pl_json_member(m->text, "issuer"));
    if (!is_issuer(pl_login_text(named, pl_json_member(jwt.claims, "iss")), issuer, l->version))
        return pl_hsm_explain(PL_FAIL(JWT_ISSUER), "the role %s needs the issuer %s, not \"%s\"",
                              t->role, issuer, named);
    PL_TRY(pl_login_verify(l, m, &jwt));
    PL_TRY(pl_login_jwt_check_time(&jwt, time(NULL)));
    if (!pl_login_jwt_is_for(&jwt, pl_login_text(audience, pl_json_member(role, "audience"))))
        return pl_hsm_explain(PL_FAIL(JWT_AUDIENCE), "the role %s needs the audience %s", t->role,
                              audience);
    PL_TRY(pl_login_jwt_subject(t->subject, &jwt));
    return accounts.n
               ? pl_login_match_account(t, accounts)
               : pl_login_match_claims(t, pl_json_member(role, "claims"), jwt.claims, l->version);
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
    char digest[65], entry[LOGIN_TEXT_SIZE];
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
    const struct pl_date expires = expires_s ? pl_date(expires_s) : (struct pl_date){""};
    snprintf(entry, sizeof(entry), "{\"name\":\"%s\",\"sha256\":\"%s%s%s\"}", name, digest,
             expires_s ? "\",\"expires\":\"" : "", expires.text);
    PL_TRY(pl_result_deliver(out_entry, pl_result_new(pl_span_str(entry), 0)));
    *out_secret = result;
    result = NULL;
    return PL_OK;
}

/* ---- Any method ------------------------------------------------------------------------------ */

pl_err pl_logins_admit(struct pl_logins *l, const char *mount, const char *role,
                       const char *credential, struct pl_hsm_result **out)
{
    struct login_token t = {.expires_s = INT64_MAX};
    struct login_mount *m = pl_login_mount(l, mount);
    char fallback[LOGIN_TEXT_SIZE];
    *out = NULL;
    pl_hsm_enter();
    if (!m)
        return LOGIN_REFUSED("the agent's logins have no such mount");
    const bool is_exact = l->version > 1 && pl_json_member(m->text, "issuer").n; /* as in Vault */
    struct pl_span wanted = is_exact ? pl_span_str(role) : pl_trimmed(pl_span_str(role));
    if (!pl_span_str(role).n)
        wanted = pl_span_str(pl_login_text(fallback, pl_json_member(m->text, "default_role")));
    if (!wanted.n)
        return LOGIN_REFUSED("the login names no role, and no default_role applies");
    const struct login_entry *entry = pl_login_find(&m->by_login, wanted);
    if (!entry) /* the text is not quoted, since it may be a misplaced secret */
        return LOGIN_REFUSED("the mount has no such role");
    const struct pl_span found = entry->value;
    memcpy(t.role, entry->name, sizeof(t.role));
    memcpy(t.mount, m->name, sizeof(t.mount));
    PL_TRY(pl_json_member(found, "role_id").n
               ? admit_secret(&t, l, found, pl_trimmed(pl_span_str(credential)))
               : admit_jwt(&t, l, m, found, pl_trimmed(pl_span_str(credential))));
    return pl_login_issue(out, l, &t, pl_login_ttl_s(pl_json_member(found, "ttl")));
}
