/* Requests to a KV mount: their routes, paths, rights and responses. */
#include "daemons/agent/kv/kv.h"

#include <stdio.h>
#include <string.h>

#define SETTINGS "max_versions cas_required delete_version_after"

static const struct transit_fields none = {0};
static const struct transit_fields anything = {.body = "*"};
static const struct transit_fields listing = {.refused = "exclude_deleted"};
static const struct transit_fields reading = {.query = "version"};
static const struct transit_fields subkeys = {.query = "version depth"};
static const struct transit_fields writing = {
    .body = "data options", .inner = "options", .members = "cas"};
/* Vault ignores these, and so removes other versions than the client has named. */
static const struct transit_fields removal = {.refused = "version versions"};
static const struct transit_fields versions = {.body = "versions"};
static const struct transit_fields metadata = {.body = SETTINGS " custom_metadata"};
static const struct transit_fields copy = {.body = "metadata version data undeleting"};
static const struct transit_fields settings = {.body = SETTINGS};

/* PUT stands for POST too. */
static const struct route {
    unsigned version;
    const char *method, *segment; /* that follows the mount's path */
    const char *right;
    pl_err (*perform)(struct kv_exchange *x);
    const struct transit_fields *fields;
} routes[] = {
    {1, "GET", "", "read", kv_read_v1, &none},
    {1, "PUT", "", "write", kv_write_v1, &anything},
    {1, "DELETE", "", "delete", kv_remove, &removal},
    {1, "LIST", "", "list", kv_list, &listing},
    {2, "GET", "/data", "read", kv_read, &reading},
    {2, "PUT", "/data", "write", kv_write, &writing},
    {2, "PATCH", "/data", "write", kv_patch, &writing},
    {2, "DELETE", "/data", "delete", kv_delete_latest, &removal},
    {2, "GET", "/subkeys", "read", kv_read_subkeys, &subkeys},
    {2, "PUT", "/delete", "delete", kv_delete, &versions},
    {2, "PUT", "/undelete", "delete", kv_undelete, &versions},
    {2, "PUT", "/destroy", "destroy", kv_destroy, &versions},
    {2, "LIST", "/metadata", "list", kv_list, &listing},
    {2, "GET", "/metadata", "list", kv_read_metadata, &none},
    {2, "PUT", "/metadata", "configure", kv_write_metadata, &metadata},
    {2, "PATCH", "/metadata", "configure", kv_patch_metadata, &metadata},
    {2, "DELETE", "/metadata", "destroy", kv_remove, &removal},
    {2, "GET", "/restore", "list", kv_read_restore, &none},
    {2, "PUT", "/restore", "configure", kv_restore, &copy},
    {2, "GET", "/config", "list", kv_read_config, &none},
    {2, "PUT", "/config", "configure", kv_write_config, &settings},
};

static bool is_config(const struct route *r) { return strcmp(r->segment, "/config") == 0; }

static pl_err find_route(const struct route **out, const struct kv_exchange *x, const char *rest)
{
    const char *method = strcmp(x->http->method, "POST") == 0 ? "PUT" : x->http->method;
    bool known = false;
    for (*out = routes; *out < routes + sizeof(routes) / sizeof(*routes); ++*out) {
        const size_t n = strlen((*out)->segment);
        if ((*out)->version != x->mount->kv_version || strncmp(rest, (*out)->segment, n) != 0 ||
            (rest[n] && (rest[n] != '/' || is_config(*out))))
            continue;
        if (strcmp(method, (*out)->method) == 0)
            return PL_OK;
        known |= x->mount->kv_version == 1 || strcmp(method, "LIST") != 0;
    }
    *out = NULL;
    return agent_explain(known ? PL_FAIL(METHOD) : PL_FAIL(NO_ROUTE), "%.16s %.200s", method,
                         x->http->path);
}

/* ---- Paths ----------------------------------------------------------------------------------- */

/* Rights are matched against this path, so no other spelling may reach the same secret. */
pl_err kv_set_path(struct kv_exchange *x, const char *rest, bool is_folder)
{
    struct pl_wr w = pl_wr_fixed(x->path, PL_KV_PATH_MAX);
    pl_wr_bytes(&w, pl_span(x->mount->path, x->mount->path_n));
    pl_wr_str(&w, rest);
    if (x->path[w.n - 1] != '/' && (is_folder || w.n == x->mount->path_n))
        pl_wr_u8(&w, '/');
    if (w.bad || !pl_utf8_ok(pl_wr_span(&w)))
        return TRANSIT_INVALID("a path must be UTF-8 of at most %d bytes", PL_KV_PATH_MAX);
    for (const char *p = x->path + x->mount->path_n; *p && p[1]; p += 1 + strcspn(p + 1, "/")) {
        const size_t n = strcspn(p + 1, "/");
        if (n <= 2 && strspn(p + 1, ".") >= n)
            return TRANSIT_INVALID("a path may have no segment that is empty, . or ..");
    }
    if (!is_folder && x->path[w.n - 1] == '/')
        return TRANSIT_INVALID("the path of a secret cannot end in a slash");
    return PL_OK;
}

/* ---- Responses ------------------------------------------------------------------------------- */

pl_err kv_put(struct kv_exchange *x, json_t *value)
{
    json_auto_t *own = value;
    PL_REQUIRE(own && transit_json_write(&x->data, own), NO_MEMORY);
    return PL_OK;
}

/* The data are spliced in as text, since parsing them would change their numbers. */
static struct transit_response success(const struct kv_exchange *x)
{
    struct transit_response r = {.status = x->status, .text = pl_wr_heap(TRANSIT_RESPONSE_MAX)};
    if (x->status == TRANSIT_NO_CONTENT)
        return r;
    if (x->status == KV_NOT_FOUND && !x->data.n) {
        pl_wr_str(&r.text, strcmp(x->http->method, "PATCH") == 0 ? "{}" : "{\"errors\":[]}");
        return r;
    }
    json_auto_t *warnings = json_pack("[s* o*]", x->warning, transit_ignored_warning(x->ignored));
    transit_write_before_data(&r.text, x->lease_s);
    pl_wr_bytes(&r.text, x->data.n ? pl_wr_span(&x->data) : PL_LIT("null"));
    transit_write_after_data(&r.text, warnings, NULL);
    pl_wr_str(&r.text, ",\"mount_type\":\"kv\"}");
    return r;
}

static pl_err perform(struct kv_exchange *x, const struct route *route, const char *rest)
{
    static const char patch[] = "application/merge-patch+json";
    const char *type = x->http->content_type;
    PL_TRY(kv_set_path(x, rest + strlen(route->segment),
                       route->perform == kv_list || is_config(route)));
    if (!agent_permits_path(x->client, x->path, route->right))
        return agent_explain(PL_FAIL(DENIED), "the client has no such right to this path");
    if (strcmp(route->method, "PATCH") == 0 && (!type || strncmp(type, patch, strlen(patch)) != 0))
        return TRANSIT_INVALID("a PATCH needs the Content-Type %s", patch);
    PL_TRY(transit_json_read(&x->body, x->http->body, JSON_DECODE_INT_AS_REAL | JSON_ALLOW_NUL));
    PL_TRY(transit_fields_check(x->ignored, route->fields, x->http, x->body));
    PL_TRY(route->perform(x));
    if (x->status == TRANSIT_NO_CONTENT)
        transit_log_ignored(x->client, route->right, x->ignored);
    return pl_wr_end(&x->data);
}

struct transit_response kv_respond(struct agent_client *c, const struct transit_http *http,
                                   const struct agent_mount *mount)
{
    struct agent_session *session PL_CLEANUP(agent_session_put) = agent_session_get();
    struct kv_exchange x = {.client = c,
                            .http = http,
                            .mount = mount,
                            .store = session->kv,
                            .data = pl_wr_heap(TRANSIT_RESPONSE_MAX)};
    const char *rest = agent_below_mount(http->name_space, mount, http->path + strlen("/v1/"));
    const struct route *route;
    pl_err e = find_route(&route, &x, rest);
    const char *operation = route ? route->right : "unknown";
    if (e == PL_OK)
        e = agent_blame(perform(&x, route, rest));
    json_decref(x.body);
    if (e == PL_OK)
        agent_log_success(c, operation, x.path);
    else
        agent_log_failure(c, operation, pl_utf8_ok(pl_span_str(x.path)) ? x.path : "", e);
    const struct transit_response r = e == PL_OK ? success(&x) : transit_failure(e);
    pl_wr_free(&x.data);
    return r;
}
