/* Dispatches requests of Vault's HTTP API to Transit, KV, the logins and the status. */
#include "daemons/agent/server/server.h"
#include "daemons/agent/auth/auth.h"
#include "daemons/agent/kv/kv.h"

#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

enum { PATH_BYTES_MAX = 512 };

/* Clients leave out the fields that are newer than the version that a server reports. */
#define API_VERSION "1.19.0+pleiad."

/* What clients ask before they use a key. The agent has no seal, no cluster and no leases. */
static json_t *status_document(enum transit_op op)
{
    if (op == TRANSIT_SEAL_STATUS)
        return json_pack("{ss sb sb ss ss+}", "type", "pleiad", "initialized", true, "sealed",
                         false, "storage_type", "pleiad", "version", API_VERSION,
                         pl_library_version());
    if (op == TRANSIT_INIT)
        return json_pack("{sb}", "initialized", true);
    return json_pack("{sb sb}", "ha_enabled", false, "is_self", false);
}

/* An agent that cannot serve answers as a sealed Vault does. */
static pl_err health(struct transit_response *out, const struct transit_exchange *x)
{
    const struct transit_http *http = x->http;
    uint32_t active = 200, cut_off = 503;
    PL_TRY(transit_number(&active, http->query, "activecode"));
    PL_TRY(transit_number(&cut_off, http->query, "sealedcode"));
    if (active < 200 || active > 599 || cut_off < 200 || cut_off > 599)
        return TRANSIT_INVALID("activecode and sealedcode must be 200 to 599");
    const bool sealed = !agent_is_healthy(x->client->agent);
    out->status = sealed ? cut_off : active;
    out->body = json_pack("{sb sb sb ss+}", "initialized", true, "sealed", sealed, "standby", false,
                          "version", API_VERSION, pl_library_version());
    return PL_OK;
}

static struct transit_response status_of(struct transit_exchange *x)
{
    const enum transit_op op = x->request.op;
    struct transit_response r = {0};
    pl_err e = transit_fields_check(x->ignored, transit_fields_of(op), x->http, NULL);
    if (e == PL_OK && op == TRANSIT_HEALTH)
        e = health(&r, x);
    else if (e == PL_OK)
        r.body = status_document(op);
    if (e == PL_OK && *x->ignored)
        json_object_set_new(r.body, "warnings",
                            json_pack("[o]", transit_ignored_warning(x->ignored)));
    return e == PL_OK ? r : transit_failure(e);
}

bool transit_is_public(const char *path)
{
    if (auth_login_mount(path).n)
        return true;
    return strncmp(path, "/v1/sys/", 8) == 0 && strncmp(path + 8, "mounts", 6) != 0 &&
           strncmp(path + 8, "internal", 8) != 0;
}

/* These paths exist in every namespace. */
static bool is_builtin(const char *path)
{
    return strncmp(path, "/v1/sys/", 8) == 0 || strncmp(path, "/v1/auth/", 9) == 0;
}

/* Routes name a Transit path as it would be below /v1/transit. */
static pl_err read_route(struct transit_exchange *x, const struct agent_mount *mount)
{
    char path[PATH_BYTES_MAX], name[PL_HSM_NAME_MAX + 1];
    const char *rest =
        mount ? agent_below_mount(x->http->name_space, mount, x->http->path + strlen("/v1/")) : "";
    const bool mounted =
        mount && snprintf(path, sizeof(path), "/v1/transit%s", rest) < PATH_BYTES_MAX;
    if (!mounted && *x->http->name_space && !is_builtin(x->http->path))
        return TRANSIT_INVALID(
            "the namespace has no such mount; start the agent with --kv or --mount "
            "NAMESPACE/PATH, or with --ignore-namespaces");
    x->prefix = mounted ? mount->prefix : "";
    PL_TRY(transit_route_read(&x->request, x->http->method, mounted ? path : x->http->path));
    memcpy(name, x->request.name, sizeof(name));
    /* A rule such as `orders*` also matches these keys, which know nothing of retirement. */
    if (x->client->socket == AGENT_TCP && fnmatch("*" TRANSIT_OLDER_INFIX "[0-9]*-*", name, 0) == 0)
        return agent_explain(PL_FAIL(DENIED), "a key that holds a version from Vault is used only "
                                              "under the name of the key that it belongs to");
    return *name ? transit_name_key(x, name) : PL_OK;
}

static pl_err call_handler(struct transit_exchange *x)
{
    static pl_err (*const handlers[])(struct transit_exchange *) = {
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
        [TRANSIT_EXPORT_PUBLIC] = transit_export,
        [TRANSIT_EXPORT_CHAIN] = transit_export,
        [TRANSIT_CSR] = transit_csr,
        [TRANSIT_SET_CERTIFICATE] = transit_set_certificate,
    };
    const enum transit_op op = x->request.op;
    if (op == TRANSIT_TOKEN_LOOKUP)
        return auth_look_up(&x->data, x->client, x->http->token);
    if (op == TRANSIT_TOKEN_RENEW)
        return auth_renew(&x->auth, x->client);
    if (op == TRANSIT_TOKEN_CREATE)
        return auth_create(&x->auth, x->client, x->http->token, x->request.body);
    if (op == TRANSIT_TOKEN_REVOKE)
        return auth_revoke(x->client);
    if (op == TRANSIT_LOGIN)
        return auth_log_in_certified(&x->auth, x->client);
    return op >= TRANSIT_ENCRYPT ? transit_use(x) : handlers[op](x);
}

static pl_err perform(struct transit_exchange *x)
{
    const enum transit_op op = x->request.op;
    PL_TRY(transit_body_read(&x->request, x->http->body));
    PL_TRY(transit_fields_check(x->ignored, transit_fields_of(op), x->http, x->request.body));
    PL_TRY(call_handler(x));
    PL_REQUIRE(x->data || x->auth || x->status, NO_MEMORY);
    return PL_OK;
}

static json_t *warnings_of(const struct transit_exchange *x)
{
    const char *caveat = *x->caveat ? x->caveat : NULL;
    if (!x->warning[0] && !x->warning[2] && !caveat && !*x->ignored)
        return NULL;
    return json_pack("[s* s* s* s* o*]", x->warning[0], x->warning[1], x->warning[2], caveat,
                     transit_ignored_warning(x->ignored));
}

static void write_members(struct pl_wr *out, json_t *object)
{
    for (void *it = json_object_iter(object); it; it = json_object_iter_next(object, it)) {
        json_auto_t *name = json_string(json_object_iter_key(it));
        out->bad |= !name;
        pl_wr_u8(out, ',');
        transit_write_or_null(out, name);
        pl_wr_u8(out, ':');
        transit_write_or_null(out, json_object_iter_value(it));
    }
}

/* Takes over x->data and x->auth. */
static struct transit_response success(const struct transit_exchange *x)
{
    if (!x->data && !x->auth)
        return (struct transit_response){.status = x->status, .body = json_pack("{s[]}", "errors")};
    struct transit_response r = {.status = x->status, .text = pl_wr_heap(TRANSIT_RESPONSE_MAX)};
    json_auto_t *data = x->data, *auth = x->auth, *warnings = warnings_of(x);
    transit_write_before_data(&r.text, 0);
    transit_write_or_null(&r.text, data);
    transit_write_after_data(&r.text, warnings, auth);
    if (x->request.op == TRANSIT_MOUNTS || x->request.op == TRANSIT_READ_MOUNT)
        write_members(&r.text, data); /* Vault repeats these for its older clients */
    pl_wr_u8(&r.text, '}');
    return r;
}

static struct transit_response dispatch(struct agent_client *c, const struct transit_http *http)
{
    struct transit_exchange x = {.client = c, .http = http, .request.operation = "unknown"};
    /* A public path comes without a credential, so it must never reach a mount such as prod/sys. */
    const struct agent_mount *mount = strncmp(http->path, "/v1/", 4) == 0 && !is_builtin(http->path)
                                          ? agent_mount_of(c, http->name_space, http->path + 4)
                                          : NULL;
    if (mount && mount->kv_version)
        return kv_respond(c, http, mount);
    if (auth_login_mount(http->path).n) {
        const pl_err refusal = auth_log_in(&x.auth, x.ignored, c, http);
        return refusal == PL_OK ? success(&x) : transit_failure(refusal);
    }
    pl_err e = read_route(&x, mount);
    if (e == PL_OK && transit_is_public(http->path))
        return status_of(&x);
    c->operation = x.request.operation;
    if (e == PL_OK)
        e = agent_blame(perform(&x));
    transit_end_exclusion(&x);
    transit_settings_free(&x.settings);
    json_decref(x.request.body);
    if (e == PL_OK) {
        if (x.status == TRANSIT_NO_CONTENT)
            transit_log_ignored(c, x.request.operation, x.ignored);
        agent_log_success(c, x.request.operation, x.request.name);
        return success(&x);
    }
    json_decref(x.data);
    agent_log_failure(c, x.request.operation, x.request.name, e);
    return transit_failure(e);
}

static pl_err check_text(const char *part)
{
    const struct pl_span text = pl_span_str(part);
    bool valid = pl_utf8_ok(text);
    for (size_t k = 0; k < text.n; k++)
        valid &= text.p[k] >= ' ' && text.p[k] != 0x7f;
    return valid ? PL_OK
                 : TRANSIT_INVALID("an address must be UTF-8 without control characters, and two "
                                   "hex digits must follow each %%");
}

/* A GET with ?list=true becomes a LIST. */
static pl_err read_address(struct transit_http *http)
{
    bool lists = false;
    PL_TRY(check_text(http->path));
    for (void *it = json_object_iter(http->query); it;
         it = json_object_iter_next(http->query, it)) {
        const char *value = json_string_value(json_object_iter_value(it));
        if (!value)
            return TRANSIT_INVALID("the query gives one parameter several values");
        PL_TRY(check_text(value));
    }
    PL_TRY(strcmp(http->method, "GET") == 0 ? transit_flag(&lists, http->query, "list") : PL_OK);
    http->method = lists ? "LIST" : http->method;
    return PL_OK;
}

/* Writes "NAME/", or nothing for the root namespace. A name that is cut short here is still longer
 * than any mount's path. */
static void read_namespace(char out[static PATH_BYTES_MAX], const char *header)
{
    struct pl_span name = pl_span_str(header + strspn(header, "/"));
    while (name.n && name.p[name.n - 1] == '/')
        name.n--;
    if (name.n && !pl_span_is(name, "root"))
        snprintf(out, PATH_BYTES_MAX, "%.*s/", (int)name.n, (const char *)name.p);
}

struct transit_response transit_respond(struct agent_client *c, const struct transit_http *http)
{
    char name_space[PATH_BYTES_MAX] = "";
    struct transit_http request = *http;
    if (http->name_space && !c->agent->config->ignore_namespaces)
        read_namespace(name_space, http->name_space);
    request.name_space = name_space;
    agent_act_for(c);
    agent_detail_clear();
    const pl_err e = read_address(&request);
    agent_log_failure(c, "receive", "", e);
    return e == PL_OK ? dispatch(c, &request) : transit_failure(e);
}
