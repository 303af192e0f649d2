/* Authenticating a request, and Vault's routes for logins and tokens. */
#include "daemons/agent/auth/auth.h"
#include "daemons/agent/keys/keys.h"
#include "daemons/common/expiry.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

enum {
    /* Static credentials do not expire, but Vault Agent logs in every second if it is told so. */
    REPORTED_TTL_S = 3600,
    REFUSAL_MS = 250,
    NAME_SIZE = 512,
    /* Whoever has a child token can read how it names its parent. This much of the parent's digest
     * tells when that is replaced, and is too little to find it by trying candidates offline. */
    PARENT_DIGITS = 8,
};

#define CLIENT_PARENT "client:"

static const char *text_of(const json_t *object, const char *member)
{
    const char *text = json_string_value(json_object_get(object, member));
    return text ? text : "";
}

static json_int_t seconds_of(const json_t *token, const char *member)
{
    return json_integer_value(json_object_get(token, member));
}

/* ---- Authenticating -------------------------------------------------------------------------- */

/* Names the client's static credential, as a child token records it. False if it has none. */
static bool name_credential(char out[static NAME_SIZE], const struct agent_client *c)
{
    char own[AGENT_TOKEN_DIGITS + 1];
    if (c->socket != AGENT_TCP) {
        snprintf(out, NAME_SIZE, "uid:%u", c->user);
    } else if (*text_of(c->peer, "certificate")) {
        snprintf(out, NAME_SIZE, "certificate:%s", text_of(c->peer, "certificate"));
    } else if (c->peer) {
        snprintf(out, NAME_SIZE, CLIENT_PARENT "%.*s:%s", PARENT_DIGITS,
                 text_of(c->peer, "token_sha256"), text_of(c->peer, "name"));
        for (char *p = out + strlen(CLIENT_PARENT); *p != ':'; p++)
            *p = (char)tolower(*p);
    } else if (agent_token_digest(own, c->agent->token)) {
        snprintf(out, NAME_SIZE, "listen:%.*s", PARENT_DIGITS, own);
    } else {
        return false;
    }
    return true;
}

static void take_certificates_rights(struct agent_client *c)
{
    c->peer = agent_peer_of_certificate(agent_tls_client_names(c));
    if (c->peer)
        pl_callers_note_issued(agent_client_name(c), c->certified_from_s, c->certified_until_s);
}

/* A child needs the certificate or the user that its parent needs. */
static pl_err take_parents_rights(struct agent_client *c, const char *parent)
{
    char present[NAME_SIZE];
    const size_t before_name = strlen(CLIENT_PARENT) + PARENT_DIGITS + 1;
    if (strncmp(parent, CLIENT_PARENT, strlen(CLIENT_PARENT)) == 0 && strlen(parent) >= before_name)
        c->peer = agent_peer_of_name(parent + before_name);
    else if (strncmp(parent, "certificate:", strlen("certificate:")) == 0)
        take_certificates_rights(c);
    if (name_credential(present, c) && strcmp(present, parent) == 0)
        return PL_OK;
    return agent_explain(PL_FAIL(DENIED),
                         "the parent of the token %s is gone, or needs another certificate or user",
                         text_of(c->token, "accessor"));
}

static pl_err take_tokens_rights(struct agent_client *c, const char *token)
{
    PL_TRY(agent_token_check(&c->token, token));
    if (!json_object_get(c->token, "role"))
        return take_parents_rights(c, text_of(c->token, "parent"));
    c->peer = json_incref(c->token);
    return PL_OK;
}

/* Every request is authenticated again, so that a removed client loses its rights at once. A token
 * goes before a certificate, which may be that of a proxy. */
pl_err agent_authenticate(struct agent_client *c, const char *token)
{
    const char *own = c->agent->token;
    json_decref(c->peer);
    json_decref(c->token);
    c->peer = c->token = NULL;
    if (strncmp(token, PL_LOGIN_TOKEN_PREFIX, strlen(PL_LOGIN_TOKEN_PREFIX)) == 0)
        return take_tokens_rights(c, token);
    if (c->socket != AGENT_TCP ||
        (*own && strlen(token) == strlen(own) &&
         pl_ct_eq((const uint8_t *)token, (const uint8_t *)own, strlen(own))))
        return PL_OK;
    c->peer = agent_peer_of_token(token);
    if (!c->peer)
        take_certificates_rights(c);
    return agent_explain(c->peer ? PL_OK : PL_FAIL(DENIED),
                         "the request has no known token or certificate");
}

/* ---- Describing a token ---------------------------------------------------------------------- */

/* To clients, 0 would mean that it never expires. */
static json_int_t remaining_s(const json_t *token)
{
    const json_int_t s = seconds_of(token, "expires") - time(NULL);
    return s > 0 ? s : 1;
}

static json_t *policies_of(const json_t *token)
{
    json_t *names = json_object_get(token, "policies");
    return names ? json_copy(names) : json_array();
}

static json_t *metadata_of(const json_t *token)
{
    return json_pack("{sO*}", "role", json_object_get(token, "role"));
}

/* No renewal extends a token, so its holder must know that it has to log in again. */
static json_t *lease_of(const json_t *token)
{
    return json_pack("{ss ss so so so sI sb ss ss si}", "client_token", text_of(token, "id"),
                     "accessor", text_of(token, "accessor"), "policies", policies_of(token),
                     "token_policies", policies_of(token), "metadata", metadata_of(token),
                     "lease_duration", remaining_s(token), "renewable", false, "token_type",
                     "batch", "entity_id", "", "num_uses", 0);
}

static json_t *details_of(const json_t *token)
{
    const json_int_t issued_s = seconds_of(token, "issued"), end_s = seconds_of(token, "expires");
    const char *mount = text_of(token, "mount");
    char issued[PL_TIME_LEN + 1], expires[PL_TIME_LEN + 1];
    pl_time_format(issued, issued_s);
    pl_time_format(expires, end_s);
    return json_pack("{ss ss ss++ so so ss ss sb sI sI sI}", "type", "batch", "accessor",
                     text_of(token, "accessor"), "path", "auth/", mount,
                     *mount ? "/login" : "token/create", "meta", metadata_of(token), "policies",
                     policies_of(token), "issue_time", issued, "expire_time", expires, "orphan",
                     *mount != '\0', "ttl", remaining_s(token), "creation_ttl", end_s - issued_s,
                     "creation_time", issued_s);
}

/* `vault login` stores the `id` as its token. */
pl_err auth_look_up(json_t **out, const struct agent_client *c, const char *token)
{
    *out = json_pack(
        "{so? ss+ ss ss ss ss sn sn s[] sb sb si si si si si}", "id", json_string(token),
        "display_name", c->peer ? "" : "uid-", c->peer ? agent_client_name(c) : pl_num(c->user),
        "type", "service", "accessor", "", "entity_id", "", "path", "auth/token/create", "meta",
        "expire_time", "policies", "orphan", true, "renewable", false, "ttl", REPORTED_TTL_S,
        "creation_ttl", REPORTED_TTL_S, "creation_time", 0, "explicit_max_ttl", 0, "num_uses", 0);
    PL_REQUIRE(!c->token || json_object_update_new(*out, details_of(c->token)) == 0, NO_MEMORY);
    return PL_OK;
}

/* A token that expires gets its remaining time, for clients that renew whatever they were told.
 * Vault refuses so for a token that does not expire, and its clients then stop renewing. */
pl_err auth_renew(json_t **out, const struct agent_client *c)
{
    if (!c->token)
        return TRANSIT_INVALID("lease is not renewable");
    *out = lease_of(c->token);
    return PL_OK;
}

pl_err auth_revoke(const struct agent_client *c)
{
    return TRANSIT_INVALID("%s", c->token ? "batch tokens cannot be revoked"
                                          : "only the agent's operator can remove this credential");
}

/* ---- Child tokens ---------------------------------------------------------------------------- */

/* The shortest that the body gives, or 0. */
static pl_err read_lifetime(uint32_t *out_s, const json_t *body)
{
    static const char *const fields[] = {"ttl", "explicit_max_ttl", "lease"};
    for (size_t i = 0; i < sizeof(fields) / sizeof(*fields); i++) {
        uint32_t s = 0;
        PL_TRY(transit_duration(&s, body, fields[i]));
        if (s && (!*out_s || s < *out_s))
            *out_s = s;
    }
    return PL_OK;
}

pl_err auth_create(json_t **out, const struct agent_client *c, const char *token,
                   const json_t *body)
{
    json_auto_t *child = NULL;
    char parent[NAME_SIZE];
    uint32_t ttl_s = 0;
    bool renewable = false; /* as for Vault's batch tokens, asking for it changes nothing */
    PL_TRY(read_lifetime(&ttl_s, body));
    PL_TRY(transit_flag(&renewable, body, "renewable"));
    PL_REQUIRE(c->token || name_credential(parent, c), DENIED);
    PL_TRY(agent_token_of_parent(&child, c->token ? token : parent, ttl_s));
    pl_event(PL_LOG_INFO, "token-created", "accessor", text_of(child, "accessor"), "client",
             agent_client_name(c), "uid", pl_num(c->user), "address", c->address, NULL);
    *out = lease_of(child);
    return PL_OK;
}

/* ---- Logins ---------------------------------------------------------------------------------- */

/* The certificate authenticates every request, so the token is only a placeholder. */
pl_err auth_log_in_certified(json_t **out, const struct agent_client *c)
{
    PL_REQUIRE(json_object_get(c->peer, "certificate"), DENIED);
    *out = json_pack("{ss ss s[] si sb}", "client_token", "certificate", "accessor", "", "policies",
                     "lease_duration", REPORTED_TTL_S, "renewable", false);
    return PL_OK;
}

struct pl_span auth_login_mount(const char *path)
{
    static const char start[] = "/v1/auth/";
    if (strncmp(path, start, strlen(start)) != 0)
        return (struct pl_span){0};
    const char *mount = path + strlen(start), *last = strrchr(mount, '/');
    const bool logs_in = last && strcmp(last, "/login") == 0 && strcmp(mount, "cert/login") != 0;
    return pl_span(mount, logs_in ? (size_t)(last - mount) : 0);
}

static pl_err log_in(json_t **out, char ignored[static TRANSIT_IGNORED_SIZE],
                     const struct transit_http *http, const char *mount)
{
    json_auto_t *body = NULL;
    PL_TRY(transit_json_read(&body, http->body, JSON_REJECT_DUPLICATES));
    const bool by_id = *text_of(body, "role_id");
    const struct transit_fields fields = {.body = by_id ? "role_id secret_id" : "role jwt"};
    PL_TRY(transit_fields_check(ignored, &fields, http, body));
    const json_t *role = json_object_get(body, "role");
    if (!by_id && role && !json_is_string(role) && !json_is_null(role))
        return agent_explain(PL_FAIL(DENIED), "the role must be a string");
    return agent_token_of_login(out, mount, text_of(body, by_id ? "role_id" : "role"),
                                text_of(body, by_id ? "secret_id" : "jwt"));
}

pl_err auth_log_in(json_t **out, char ignored[static TRANSIT_IGNORED_SIZE],
                   const struct agent_client *c, const struct transit_http *http)
{
    const struct pl_span name = auth_login_mount(http->path);
    json_auto_t *token = NULL;
    char mount[NAME_SIZE];
    if (strcmp(http->method, "PUT") != 0 && strcmp(http->method, "POST") != 0)
        return PL_FAIL(METHOD);
    snprintf(mount, sizeof(mount), "%s%.*s", http->name_space, (int)name.n, (const char *)name.p);
    pl_err e = log_in(&token, ignored, http, mount);
    if (e == PL_OK) {
        pl_event(PL_LOG_INFO, "login", "client", text_of(token, "name"), "address", c->address,
                 NULL);
        *out = lease_of(token);
        return PL_OK;
    }
    if (pl_err_code(e) != PL_E_ROSTER_UNCONFIRMED && pl_err_code(e) != PL_E_DENIED &&
        !agent_own_trouble(e))
        e = agent_explain(PL_FAIL(DENIED), "%s%s%s", pl_error_name(e), *agent_detail() ? ": " : "",
                          agent_detail());
    e = agent_blame(e);
    agent_log_failure(c, "login", mount, e);
    poll(NULL, 0, REFUSAL_MS);
    return e;
}
