/* Dispatches requests of Vault's HTTP API, and puts results and errors into its envelopes. */
#include "daemons/agent/kv.h"

#include <pthread.h>
#include <stdio.h>
#include <string.h>

enum { PATH_BYTES_MAX = 512 };

pl_err transit_name_key(struct transit_exchange *x, const char *name)
{
    char full[2 * PL_HSM_NAME_MAX + 2];
    PL_REQUIRE(*name, NAME_FORM);
    snprintf(full, sizeof(full), "%s%s", x->prefix, name);
    return agent_name_read(x->request.name, pl_span_str(full));
}

/* ---- One change to a key's settings at a time ------------------------------------------------ */

static pthread_mutex_t changers_lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t changer_left = PTHREAD_COND_INITIALIZER;
static struct transit_exchange *changers;

static bool is_being_changed(const char *name)
{
    for (const struct transit_exchange *x = changers; x; x = x->next_changer)
        if (strcmp(x->request.name, name) == 0)
            return true;
    return false;
}

void transit_exclusively(struct transit_exchange *x)
{
    pthread_mutex_lock(&changers_lock);
    while (is_being_changed(x->request.name))
        pthread_cond_wait(&changer_left, &changers_lock);
    x->next_changer = changers;
    x->is_changer = true;
    changers = x;
    pthread_mutex_unlock(&changers_lock);
}

void transit_end_exclusion(struct transit_exchange *x)
{
    if (!x->is_changer)
        return;
    pthread_mutex_lock(&changers_lock);
    struct transit_exchange **link = &changers;
    while (*link != x)
        link = &(*link)->next_changer;
    *link = x->next_changer;
    x->is_changer = false;
    pthread_cond_broadcast(&changer_left);
    pthread_mutex_unlock(&changers_lock);
}

/* ---- Responses ------------------------------------------------------------------------------- */

/* What clients ask before they use a key. The agent has no seal, no cluster and no leases. */
static json_t *status_document(enum transit_op op)
{
    if (op == TRANSIT_SEAL_STATUS)
        return json_pack("{ss sb sb ss ss}", "type", "pleiad", "initialized", true, "sealed", false,
                         "storage_type", "pleiad", "version", pl_library_version());
    if (op == TRANSIT_INIT)
        return json_pack("{sb}", "initialized", true);
    return json_pack("{sb sb}", "ha_enabled", false, "is_self", false);
}

/* An agent that is cut off from its vaults answers as a sealed Vault does. */
static struct transit_response health(void)
{
    const bool sealed = !agent_is_healthy();
    return (struct transit_response){.status = sealed ? 503 : 200,
                                     .body = json_pack("{sb sb sb ss}", "initialized", true,
                                                       "sealed", sealed, "standby", false,
                                                       "version", pl_library_version())};
}

static struct transit_response status_of(enum transit_op op)
{
    return op == TRANSIT_HEALTH ? health() : (struct transit_response){.body = status_document(op)};
}

/* `vault login` stores the `id` as its token. */
static pl_err look_up_token(struct transit_exchange *x)
{
    const struct agent_client *c = x->client;
    x->data = json_pack("{so? ss+ sn s[] sb si}", "id", json_string(x->http->token), "display_name",
                        c->peer ? "" : "uid-", c->peer ? agent_client_name(c) : pl_num(c->user),
                        "expire_time", "policies", "renewable", false, "ttl", 0);
    return PL_OK;
}

/* The certificate authenticates every request, so the token that clients expect is a placeholder.
 */
static struct transit_response log_in(const struct agent_client *c)
{
    if (!json_object_get(c->peer, "certificate"))
        return transit_failure(PL_FAIL(DENIED));
    return (struct transit_response){
        .body = json_pack("{s{ss ss s[] si sb}}", "auth", "client_token", "certificate", "accessor",
                          "", "policies", "lease_duration", 0, "renewable", false)};
}

/* Vault answers so for a token that does not expire, and its clients then stop renewing. */
static struct transit_response not_renewable(void)
{
    return transit_failure(agent_explain(PL_FAIL(CALL_ARGUMENT), "lease is not renewable"));
}

struct transit_response transit_failure(pl_err e)
{
    static const unsigned statuses[] = {
        [PL_AGENT_DENIED] = 403, [PL_AGENT_UNAVAILABLE] = 503, [PL_AGENT_FAILED] = 500};
    static const struct {
        enum pl_code code;
        unsigned status;
        const char *message; /* NULL: the agent's own */
    } special[] = {
        {PL_E_NO_ROUTE, 404, "unsupported path"},
        {PL_E_METHOD, 405, "unsupported operation"},
        {PL_E_NET_REQUEST_SIZE, 413, TRANSIT_TOO_LARGE},
        {PL_E_NAME_UNKNOWN, 400, "key not found"},
        {PL_E_BLOB_CONTEXT, 400, "cipher: message authentication failed"},
        {PL_E_KEY_VERSION_RETIRED, 400, NULL},
    };
    char text[AGENT_DETAIL_SIZE];
    const char *message = text;
    unsigned status = statuses[agent_status(e)];
    agent_message(text, e);
    for (size_t i = 0; i < sizeof(special) / sizeof(*special); i++)
        if (special[i].code == pl_err_code(e)) {
            status = special[i].status;
            message = special[i].message ? special[i].message : text;
        }
    return (struct transit_response){.status = status ? status : 400,
                                     .body = json_pack("{s[s]}", "errors", message)};
}

bool transit_is_public(const char *path)
{
    return strncmp(path, "/v1/sys/", 8) == 0 && strncmp(path + 8, "mounts", 6) != 0 &&
           strncmp(path + 8, "internal", 8) != 0;
}

/* Routes name a Transit path as it would be below /v1/transit. */
static pl_err read_route(struct transit_exchange *x, const struct agent_mount *mount)
{
    char path[PATH_BYTES_MAX], name[PL_HSM_NAME_MAX + 1];
    const char *rest = mount ? x->http->path + strlen("/v1/") + mount->path_n : "";
    const bool mounted =
        mount && snprintf(path, sizeof(path), "/v1/transit%s", rest) < PATH_BYTES_MAX;
    x->prefix = mounted ? mount->prefix : "";
    PL_TRY(transit_route_read(&x->request, x->http->method, mounted ? path : x->http->path));
    memcpy(name, x->request.name, sizeof(name));
    return *name ? transit_name_key(x, name) : PL_OK;
}

static pl_err perform(struct transit_exchange *x)
{
    static pl_err (*const handlers[])(struct transit_exchange *) = {
        [TRANSIT_TOKEN_LOOKUP] = look_up_token,
        [TRANSIT_MOUNTS] = transit_list_mounts,
        [TRANSIT_READ_MOUNT] = transit_read_mount,
        [TRANSIT_FIND_MOUNT] = transit_find_mount,
        [TRANSIT_ENABLE] = transit_enable_mount,
        [TRANSIT_RANDOM] = transit_random,
        [TRANSIT_HASH] = transit_hash,
        [TRANSIT_LIST] = transit_list,
        [TRANSIT_READ] = transit_read,
        [TRANSIT_CREATE] = transit_create,
        [TRANSIT_ROTATE] = transit_rotate,
        [TRANSIT_CONFIGURE] = transit_configure,
        [TRANSIT_DELETE] = transit_delete,
        [TRANSIT_RESTORE] = transit_restore,
    };
    const enum transit_op op = x->request.op;
    PL_TRY(transit_body_read(&x->request, x->http->body));
    PL_TRY(op >= TRANSIT_ENCRYPT ? transit_use(x) : handlers[op](x));
    PL_REQUIRE(x->data || x->status, NO_MEMORY);
    return PL_OK;
}

static struct transit_response success(const struct transit_exchange *x)
{
    if (!x->data)
        return (struct transit_response){.status = x->status, .body = json_pack("{s[]}", "errors")};
    json_t *body =
        json_pack("{ss ss sb si so sn so? sn}", "request_id", "", "lease_id", "", "renewable",
                  false, "lease_duration", 0, "data", x->data, "wrap_info", "warnings",
                  x->warning[0] ? json_pack("[s s*]", x->warning[0], x->warning[1]) : NULL, "auth");
    /* Vault repeats these for its older clients. */
    if (body && (x->request.op == TRANSIT_MOUNTS || x->request.op == TRANSIT_READ_MOUNT))
        json_object_update_missing(body, x->data);
    return (struct transit_response){.status = x->status, .body = body};
}

struct transit_response transit_respond(struct agent_client *c, const struct transit_http *http)
{
    struct transit_exchange x = {.client = c, .http = http};
    const struct agent_mount *mount = strncmp(http->path, "/v1/", 4) == 0
                                          ? transit_mount_of(c->agent->config, http->path + 4)
                                          : NULL;
    agent_detail_clear();
    if (mount && mount->kv_version)
        return kv_respond(c, http, mount);
    pl_err e = read_route(&x, mount);
    if (e == PL_OK && transit_is_public(http->path))
        return status_of(x.request.op);
    if (e == PL_OK && x.request.op == TRANSIT_TOKEN_RENEW)
        return not_renewable();
    if (e == PL_OK && x.request.op == TRANSIT_LOGIN)
        return log_in(c);
    c->operation = x.request.operation;
    if (e == PL_OK)
        e = perform(&x);
    transit_end_exclusion(&x);
    transit_settings_free(&x.settings);
    json_decref(x.request.body);
    if (e == PL_OK) {
        agent_log_success(c, x.request.operation, x.request.name);
        return success(&x);
    }
    json_decref(x.data);
    agent_log_failure(c, x.request.operation, x.request.name, e);
    return transit_failure(e);
}
