/* The network clients that the file of --clients names, each with its own credential and rights. */
#include "daemons/agent/auth/auth.h"

#include <ctype.h>
#include <openssl/evp.h>
#include <pthread.h>
#include <string.h>

enum { FILE_MAX = 4 << 20, DIGEST_BYTES = 32, DIGEST_DIGITS = 2 * DIGEST_BYTES };

/* Maps "name", "token_sha256" and "certificate" to objects, from a value of that member to its
 * client. A reload replaces it, and nothing in it changes. */
static json_t *credentials;
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

/* ---- Reading --------------------------------------------------------------------------------- */

static pl_err check_members(json_t *object, const char *allowed)
{
    if (!json_is_object(object))
        return TRANSIT_INVALID("expected an object with the members %s", allowed);
    for (void *it = json_object_iter(object); it; it = json_object_iter_next(object, it))
        if (!agent_name_matches(allowed, json_object_iter_key(it)))
            return TRANSIT_INVALID("the member \"%.64s\" is unknown; use %s",
                                   json_object_iter_key(it), allowed);
    return PL_OK;
}

static bool is_list_of_strings(const json_t *list)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (!json_is_string(json_array_get(list, i)))
            return false;
    return json_array_size(list) > 0;
}

static pl_err check_rule(json_t *rule)
{
    const json_t *operations = json_object_get(rule, "operations");
    const json_t *keys = json_object_get(rule, "keys"), *paths = json_object_get(rule, "paths");
    const char *known = paths ? PL_LOGIN_PATH_OPERATIONS : PL_LOGIN_KEY_OPERATIONS;
    PL_TRY(check_members(rule, "keys, paths, operations"));
    if (keys && paths)
        return TRANSIT_INVALID("give keys and paths in separate rules");
    if (!is_list_of_strings(paths ? paths : keys) || !is_list_of_strings(operations))
        return TRANSIT_INVALID("%s and operations must be lists of strings",
                               paths ? "paths" : "keys");
    for (size_t i = 0; i < json_array_size(operations); i++) {
        const char *operation = json_string_value(json_array_get(operations, i));
        if (!agent_name_matches(known, operation))
            return TRANSIT_INVALID("there is no operation \"%.32s\"; use %s", operation, known);
    }
    return PL_OK;
}

static pl_err add_credential(json_t *index, const char *kind, const char *value, json_t *client)
{
    json_t *of_kind = json_object_get(index, kind);
    if (json_object_get(of_kind, value))
        return TRANSIT_INVALID("another client has the same %s", kind);
    PL_REQUIRE(json_object_set(of_kind, value, client) == 0, NO_MEMORY);
    return PL_OK;
}

static pl_err add_token(json_t *index, const char *digits, json_t *client)
{
    char lower[DIGEST_DIGITS + 1] = "";
    if (strlen(digits) != DIGEST_DIGITS ||
        strspn(digits, "0123456789abcdefABCDEF") != DIGEST_DIGITS)
        return TRANSIT_INVALID("token_sha256 must be the 64 hex digits of the token's SHA-256");
    for (size_t i = 0; i < DIGEST_DIGITS; i++)
        lower[i] = (char)tolower(digits[i]);
    return add_credential(index, "token_sha256", lower, client);
}

static pl_err add_client(json_t *index, const char *name, json_t *client)
{
    const json_t *rules = json_object_get(client, "allow");
    const char *token = NULL, *certificate = NULL;
    PL_TRY(check_members(client, "token_sha256, certificate, allow"));
    PL_TRY(transit_text(&token, client, "token_sha256"));
    PL_TRY(transit_text(&certificate, client, "certificate"));
    if (!token == !certificate)
        return TRANSIT_INVALID("give either token_sha256 or certificate");
    if (!json_is_array(rules))
        return TRANSIT_INVALID("allow must be a list of rules");
    for (size_t i = 0; i < json_array_size(rules); i++)
        PL_TRY(agent_explain(check_rule(json_array_get(rules, i)), "rule %zu: %s", i + 1,
                             agent_detail()));
    PL_REQUIRE(json_object_set_new(client, "name", json_string(name)) == 0, NO_MEMORY);
    PL_TRY(add_credential(index, "name", name, client));
    return token ? add_token(index, token, client)
                 : add_credential(index, "certificate", certificate, client);
}

static pl_err index_clients(json_t *index, struct pl_span text)
{
    json_error_t error;
    json_auto_t *file = json_loadb((const char *)text.p, text.n, JSON_REJECT_DUPLICATES, &error);
    json_t *clients = json_object_get(file, "clients");
    if (!file) /* jansson's message quotes the input, where a token may stand by mistake */
        return TRANSIT_INVALID("line %d, column %d: %s", error.line, error.column,
                               json_error_code(&error) == json_error_duplicate_key
                                   ? "this name is repeated"
                                   : "this is not valid JSON");
    PL_TRY(check_members(file, "clients"));
    if (!json_is_object(clients))
        return TRANSIT_INVALID("clients must be an object with a member for each client");
    for (void *it = json_object_iter(clients); it; it = json_object_iter_next(clients, it)) {
        const char *name = json_object_iter_key(it);
        PL_TRY(agent_explain(add_client(index, name, json_object_iter_value(it)),
                             "client %.64s: %s", name, agent_detail()));
    }
    return PL_OK;
}

static void replace(json_t *index)
{
    pthread_mutex_lock(&lock);
    json_t *old = credentials;
    credentials = index;
    pthread_mutex_unlock(&lock);
    json_decref(old);
}

pl_err agent_peers_load(const char *path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    json_auto_t *index = json_pack("{s{} s{} s{}}", "name", "token_sha256", "certificate");
    PL_REQUIRE(index, NO_MEMORY);
    PL_TRY(agent_explain(pl_input_read(&text, path, FILE_MAX), "%s", path));
    if (index_clients(index, pl_wr_span(&text)) != PL_OK)
        return agent_explain(PL_FAIL(JSON_VALUE), "%s: %s", path, agent_detail());
    replace(json_incref(index));
    return PL_OK;
}

void agent_peers_forget(void) { replace(NULL); }

/* ---- Requests -------------------------------------------------------------------------------- */

static json_t *find(const char *kind, const char *value)
{
    pthread_mutex_lock(&lock);
    json_t *client = json_incref(json_object_get(json_object_get(credentials, kind), value));
    pthread_mutex_unlock(&lock);
    return client;
}

bool agent_token_digest(char out[static AGENT_TOKEN_DIGITS + 1], const char *token)
{
    uint8_t digest[DIGEST_BYTES];
    if (strlen(token) < AGENT_TOKEN_MIN ||
        !EVP_Digest(token, strlen(token), digest, NULL, EVP_sha256(), NULL))
        return false;
    pl_hex(out, PL_ARR(digest));
    return true;
}

json_t *agent_peer_of_name(const char *name) { return find("name", name); }

json_t *agent_peer_of_token(const char *token)
{
    char digits[AGENT_TOKEN_DIGITS + 1];
    return agent_token_digest(digits, token) ? find("token_sha256", digits) : NULL;
}

json_t *agent_peer_of_certificate(const json_t *names)
{
    json_t *client = NULL;
    for (size_t i = 0; !client && i < json_array_size(names); i++)
        client = find("certificate", json_string_value(json_array_get(names, i)));
    return client;
}
