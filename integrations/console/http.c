/* The HTTP server: guards, routes and headers. A request is checked before its body is read. */
#include "daemons/common/expiry.h"
#include "integrations/console/builds.h"
#include "integrations/console/owners.h"
#include "integrations/console/waiting.h"
#include "platform/input/input.h"
#include "platform/net/slots.h"
#include "private/expiry.h"

#include <microhttpd.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

enum {
    CONNECTIONS_MAX = 512,
    CLOSING_MAX = 256, /* displaced connections whose threads have not ended yet */
    IDLE_S = 15,
    BODY_MAX = 32 * 1024,
    PEM_MAX = 256 * 1024,
};

/* `*` in a path is the call's subject. A route for ROLE_NONE is authorised by a secret that it
 * carries itself: an invitation, or the id of a request. */
static const struct route {
    const char *method, *path;
    enum role role;
    handler *handle;
} routes[] = {
    {"POST", "/inbox", ROLE_REQUESTER, requester_post},
    {"GET", "/inbox/*", ROLE_REQUESTER, requester_poll},
    {"POST", "/inbox/*", ROLE_REQUESTER, requester_close},
    {"POST", "/api/session", ROLE_NONE, session_create},
    {"GET", "/api/requests/*", ROLE_NONE, request_show},
    {"GET", "/api/requests/*/file", ROLE_NONE, request_file},
    {"POST", "/api/requests/*/check", ROLE_NONE, request_check},
    {"POST", "/api/requests/*/approve", ROLE_NONE, request_approve},
    {"GET", "/api/session", ROLE_DATA_OWNER, session_show},
    {"POST", "/api/session/end", ROLE_DATA_OWNER, session_end},
    {"GET", "/api/own", ROLE_DATA_OWNER, own_show},
    {"POST", "/api/own/passkey", ROLE_DATA_OWNER, own_passkey_add},
    {"GET", "/api/own/keys/*", ROLE_DATA_OWNER, own_key_show},
    {"POST", "/api/own/keys/*/begin", ROLE_DATA_OWNER, consent_begin},
    {"POST", "/api/own/keys/*/finish", ROLE_DATA_OWNER, consent_finish},
    {"POST", "/api/own/grants/*/deliver", ROLE_DATA_OWNER, grant_deliver},
    {"POST", "/api/own/grants/*/decline", ROLE_DATA_OWNER, grant_decline},
    {"POST", "/api/own/grants/*/begin", ROLE_DATA_OWNER, grant_begin},
    {"POST", "/api/own/grants/*/finish", ROLE_DATA_OWNER, grant_finish},
    {"GET", "/api/requests", ROLE_APPROVER, request_list},
    {"POST", "/api/requests/*/decline", ROLE_APPROVER, request_decline},
    {"POST", "/api/requests/*/retry", ROLE_APPROVER, request_retry},
    {"GET", "/api/waiting/*", ROLE_APPROVER, waiting_show},
    {"GET", "/api/waiting/*/details", ROLE_APPROVER, waiting_details},
    {"POST", "/api/waiting/*/approve", ROLE_APPROVER, waiting_approve},
    {"POST", "/api/waiting/*/decline", ROLE_APPROVER, waiting_decline},
    {"GET", "/api/audit", ROLE_APPROVER, audit_show},
    {"GET", "/api/suspensions", ROLE_APPROVER, suspension_list},
    {"POST", "/api/suspensions", ROLE_ADMINISTRATOR, suspension_make},
    {"GET", "/api/overview", ROLE_APPROVER, overview_show},
    {"GET", "/api/team", ROLE_APPROVER, roster_show},
    {"GET", "/api/keys", ROLE_APPROVER, key_list},
    {"GET", "/api/keys/*", ROLE_APPROVER, key_show},
    {"GET", "/api/keys/*/history", ROLE_APPROVER, key_history},
    {"GET", "/api/passkeys", ROLE_APPROVER, passkey_list},
    {"POST", "/api/passkeys", ROLE_APPROVER, passkey_add},
    {"POST", "/api/passkeys/*/remove", ROLE_ADMINISTRATOR, passkey_remove},
    {"POST", "/api/keys/*/review", ROLE_ADMINISTRATOR, change_review},
    {"POST", "/api/keys/*/change", ROLE_ADMINISTRATOR, change_make},
    {"GET", "/api/builds", ROLE_APPROVER, build_list},
    {"POST", "/api/builds/promote", ROLE_ADMINISTRATOR, build_promote},
    {"POST", "/api/builds/discard", ROLE_ADMINISTRATOR, build_discard},
    {"POST", "/api/builds/draft-retirement", ROLE_ADMINISTRATOR, build_draft_retirement},
    {"POST", "/api/builds/retire", ROLE_ADMINISTRATOR, build_retire},
    {"GET", "/api/trouble", ROLE_APPROVER, trouble_show},
    {"POST", "/api/unfinished/*/retry", ROLE_ADMINISTRATOR, unfinished_retry},
    {"POST", "/api/unfinished/*/dismiss", ROLE_ADMINISTRATOR, unfinished_dismiss},
    {"POST", "/api/invitations", ROLE_ADMINISTRATOR, invitation_create},
};

static const char *const headers[][2] = {
    {"Content-Security-Policy",
     "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
     "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
     "require-trusted-types-for 'script'; trusted-types 'none'"},
    {"Cross-Origin-Opener-Policy", "same-origin"},
    {"Cross-Origin-Resource-Policy", "same-origin"},
    {"Referrer-Policy", "same-origin"},
    {"X-Content-Type-Options", "nosniff"},
    {"Cache-Control", "no-store"},
};

struct server {
    int fd; /* until the daemon owns it */
    struct MHD_Daemon *daemon;
    struct pl_wr cert, key;
};

struct exchange {
    const struct route *route;
    enum role role;
    char person[PERSON_SIZE];
    char subject[PL_HSM_NAME_MAX + 1];
    struct pl_wr body;
};

/* ---- Responses ------------------------------------------------------------------------------- */

static enum MHD_Result send_bytes(struct MHD_Connection *connection, unsigned status,
                                  const char *type, struct pl_span bytes)
{
    void *copy = malloc(bytes.n + 1);
    if (!copy)
        return MHD_NO;
    memcpy(copy, bytes.p, bytes.n);
    struct MHD_Response *response =
        MHD_create_response_from_buffer_with_free_callback(bytes.n, copy, free);
    if (!response)
        free(copy);
    bool good = response && MHD_add_response_header(response, "Content-Type", type) == MHD_YES;
    for (size_t i = 0; good && i < sizeof(headers) / sizeof(headers[0]); i++)
        good = MHD_add_response_header(response, headers[i][0], headers[i][1]) == MHD_YES;
    const enum MHD_Result result = good ? MHD_queue_response(connection, status, response) : MHD_NO;
    MHD_destroy_response(response);
    return result;
}

static enum MHD_Result send_reply(struct MHD_Connection *connection, struct reply reply)
{
    json_auto_t *body = reply.body;
    char *dump = json_is_string(body) ? NULL : json_dumps(body, JSON_COMPACT);
    const char *text = dump ? dump : json_string_value(body);
    const enum MHD_Result result =
        text ? send_bytes(connection, reply.status, "application/json", pl_span_str(text)) : MHD_NO;
    free(dump);
    return result;
}

/* ---- Guards ---------------------------------------------------------------------------------- */

static void on_connection(void *arg, struct MHD_Connection *connection, void **slot,
                          enum MHD_ConnectionNotificationCode code)
{
    static struct pl_slots slots = PL_SLOTS(CONNECTIONS_MAX);
    (void)arg;
    if (code == MHD_CONNECTION_NOTIFY_CLOSED) {
        pl_slot_release(*slot);
        return;
    }
    const int fd =
        MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;
    *slot = pl_slot_take(&slots, fd);
    if (!*slot)
        shutdown(fd, SHUT_RDWR);
}

static struct pl_slot *slot_of(struct MHD_Connection *connection)
{
    return MHD_get_connection_info(connection, MHD_CONNECTION_INFO_SOCKET_CONTEXT)->socket_context;
}

static const char *header(struct MHD_Connection *connection, const char *name)
{
    const char *value = MHD_lookup_connection_value(connection, MHD_HEADER_KIND, name);
    return value ? value : "";
}

static const char *bearer(struct MHD_Connection *connection)
{
    const char *value = header(connection, "Authorization");
    return strncasecmp(value, "Bearer ", 7) == 0 ? value + 7 : "";
}

static bool matches(struct exchange *x, const char *pattern, const char *path)
{
    const char *star = strchr(pattern, '*');
    if (!star)
        return strcmp(pattern, path) == 0;
    const size_t before = (size_t)(star - pattern);
    if (strncmp(pattern, path, before) != 0)
        return false;
    const size_t n = strcspn(path + before, "/");
    if (n > PL_HSM_NAME_MAX || strcmp(star + 1, path + before + n) != 0)
        return false;
    memcpy(x->subject, path + before, n);
    x->subject[n] = '\0';
    return console_is_name(x->subject, PL_HSM_NAME_MAX);
}

static const struct route *find_route(struct exchange *x, const char *method, const char *path)
{
    for (size_t i = 0; i < sizeof(routes) / sizeof(routes[0]); i++)
        if (strcmp(routes[i].method, method) == 0 && matches(x, routes[i].path, path))
            return &routes[i];
    return NULL;
}

static const struct asset *find_asset(const char *method, const char *path)
{
    for (const struct asset *a = console_assets; a->path && strcmp(method, "GET") == 0; a++)
        if (strcmp(a->path, path) == 0)
            return a;
    return NULL;
}

static const struct reply admitted = {200, NULL};

/* The Host check defeats DNS rebinding, and the Origin check requests from other sites. */
static struct reply check_browser(const struct console *c, struct MHD_Connection *connection,
                                  const char *method)
{
    const char *origin = header(connection, "Origin");
    if (strcasecmp(header(connection, "Host"), strstr(c->url, "//") + 2) != 0)
        return reply_refuse(421, "HOST", "Open this console at %s.", c->url);
    if ((*origin || strcmp(method, "GET") != 0) && strcmp(origin, c->url) != 0)
        return reply_refuse(403, "ORIGIN", "Only the console's own page may send this request.");
    return admitted;
}

/* Requesters are programs, which may know the console under any address. */
static struct reply check_requester(struct MHD_Connection *connection, enum role role)
{
    if (*header(connection, "Origin"))
        return reply_refuse(403, "ORIGIN", "A web page may not send this request.");
    if (role != ROLE_REQUESTER)
        return reply_refuse(401, "TOKEN", "the token is not that of this console");
    return admitted;
}

static struct reply check_person(enum role needed, enum role role)
{
    if (needed != ROLE_NONE && role < ROLE_DATA_OWNER)
        return reply_refuse(401, "SESSION", "Sign in with a link from an administrator.");
    if (role == ROLE_DATA_OWNER && role < needed)
        return reply_refuse(403, "ROLE", "A data owner sees only their own keys.");
    if (role < needed)
        return reply_refuse(403, "ROLE", "Only an administrator may do this.");
    return admitted;
}

/* A higher role does not include these routes: an approver may have a data owner's name. */
static struct reply check_data_owner(const struct console *c, enum role role)
{
    if (role != ROLE_DATA_OWNER)
        return reply_refuse(403, "ROLE", "Only a data owner may do this.");
    if (!c->config->data_owners)
        return reply_refuse(404, "NOT_FOUND", "This console was started without --data-owners.");
    return admitted;
}

static struct reply admit(const struct console *c, struct exchange *x,
                          struct MHD_Connection *connection, const char *method)
{
    const enum role needed = x->route ? x->route->role : ROLE_NONE;
    const size_t limit = needed == ROLE_REQUESTER ? PL_APPROVAL_BYTES_MAX : BODY_MAX;
    uint64_t length = 0;
    x->role = access_role(x->person, c, bearer(connection));
    pl_slot_set_authenticated(slot_of(connection), x->role != ROLE_NONE);
    x->body = pl_wr_heap(limit);
    struct reply r = needed == ROLE_REQUESTER ? check_requester(connection, x->role)
                                              : check_browser(c, connection, method);
    if (r.status == 200 && needed != ROLE_REQUESTER)
        r = check_person(needed, x->role);
    if (r.status == 200 && x->route && strncmp(x->route->path, "/api/own", 8) == 0)
        r = check_data_owner(c, x->role);
    if (r.status == 200 &&
        pl_undecimal(&length, pl_span_str(header(connection, "Content-Length"))) == PL_OK &&
        length > limit)
        return reply_refuse(413, "SIZE", "The request is larger than %zu bytes.", limit);
    return r;
}

/* ---- Requests -------------------------------------------------------------------------------- */

static enum MHD_Result add_parameter(void *query, enum MHD_ValueKind kind, const char *name,
                                     const char *value)
{
    (void)kind;
    json_object_set_new(query, name, json_string(value));
    return MHD_YES;
}

static struct reply dispatch(struct console *c, struct exchange *x,
                             struct MHD_Connection *connection)
{
    const bool get = strcmp(x->route->method, "GET") == 0;
    json_auto_t *json =
        get ? json_object() : json_loadb((const char *)x->body.p, x->body.n, 0, NULL);
    if (get)
        MHD_get_connection_values(connection, MHD_GET_ARGUMENT_KIND, add_parameter, json);
    if (!json_is_object(json) && x->route->handle != requester_post)
        return reply_refuse(400, "JSON", "The body must be a JSON object.");
    return x->route->handle(&(struct call){.console = c,
                                           .role = x->role,
                                           .secret = bearer(connection),
                                           .person = x->person,
                                           .subject = x->subject,
                                           .from = header(connection, "Pleiad-From"),
                                           .body = pl_wr_span(&x->body),
                                           .json = json});
}

static enum MHD_Result begin(struct console *c, struct MHD_Connection *connection, const char *path,
                             const char *method, void **context)
{
    struct exchange *x = calloc(1, sizeof(*x));
    if (!x)
        return MHD_NO;
    *context = x;
    x->route = find_route(x, method, path);
    const struct reply r = admit(c, x, connection, method);
    if (r.status != 200)
        return send_reply(connection, r);
    if (!x->route && !find_asset(method, path))
        return send_reply(connection, reply_refuse(404, "NOT_FOUND", "There is no such page."));
    return MHD_YES;
}

static enum MHD_Result on_request(void *console, struct MHD_Connection *connection,
                                  const char *path, const char *method, const char *version,
                                  const char *data, size_t *n, void **context)
{
    struct exchange *x = *context;
    (void)version;
    if (!slot_of(connection))
        return MHD_NO;
    if (!x)
        return begin(console, connection, path, method, context);
    if (*n > 0) {
        pl_wr_bytes(&x->body, pl_span(data, *n));
        *n = 0;
        return x->body.bad ? MHD_NO : MHD_YES;
    }
    if (x->route)
        return send_reply(connection, dispatch(console, x, connection));
    const struct asset *asset = find_asset(method, path);
    return asset ? send_bytes(connection, 200, asset->type, pl_span(asset->bytes, asset->n))
                 : MHD_NO;
}

static void on_end(void *console, struct MHD_Connection *connection, void **context,
                   enum MHD_RequestTerminationCode why)
{
    struct exchange *x = *context;
    (void)console, (void)connection, (void)why;
    if (x)
        pl_wr_free(&x->body);
    free(x);
    *context = NULL;
}

/* ---- The server ------------------------------------------------------------------------------ */

pl_err server_bind(struct console *c)
{
    const char *cert = c->config->tls_cert, *key = c->config->tls_key;
    struct server *s = c->server = calloc(1, sizeof(*s));
    PL_REQUIRE(s, NO_MEMORY);
    s->fd = -1;
    if (cert) {
        PL_TRY(pl_hsm_explain(pl_input_read(&s->cert, cert, PEM_MAX), "%s", cert));
        PL_TRY(pl_hsm_explain(pl_input_read(&s->key, key, PEM_MAX), "%s", key));
    }
    return console_listen(c, &s->fd);
}

static void write_metrics(void *console, struct pl_wr *page)
{
    const struct console *c = console;
    struct handle *handle PL_CLEANUP(handle_release) = handle_take(c);
    const struct pl_bytes chain = {c->server->cert.p, c->server->cert.n};
    const struct pl_expiries expiries = {.collateral = pl_hsm_collateral_dates(handle->hsm),
                                         .certificate_s = pl_certificates_expiry(chain)};
    pl_metric_expiries(page, expiries);
}

pl_err server_start(struct console *c)
{
    static char priorities[] = "NORMAL:-VERS-ALL:+VERS-TLS1.3:+VERS-TLS1.2";
    struct server *s = c->server;
    const bool secure = c->config->tls_cert != NULL;
    struct MHD_OptionItem tls[] = {
        {MHD_OPTION_HTTPS_MEM_CERT, 0, s->cert.p},
        {MHD_OPTION_HTTPS_MEM_KEY, 0, s->key.p},
        {MHD_OPTION_HTTPS_PRIORITIES, 0, priorities},
        {MHD_OPTION_END, 0, NULL},
    };
    struct MHD_OptionItem plain[] = {{MHD_OPTION_END, 0, NULL}};
    const unsigned flags = MHD_USE_THREAD_PER_CONNECTION | MHD_USE_POLL_INTERNAL_THREAD |
                           MHD_USE_ITC | (secure ? MHD_USE_TLS : 0);
    s->daemon =
        MHD_start_daemon(flags, 0, NULL, NULL, on_request, c, MHD_OPTION_LISTEN_SOCKET, s->fd,
                         MHD_OPTION_NOTIFY_COMPLETED, on_end, c, MHD_OPTION_CONNECTION_LIMIT,
                         (unsigned)(CONNECTIONS_MAX + CLOSING_MAX), MHD_OPTION_NOTIFY_CONNECTION,
                         on_connection, NULL, MHD_OPTION_CONNECTION_TIMEOUT, (unsigned)IDLE_S,
                         MHD_OPTION_ARRAY, secure ? tls : plain, MHD_OPTION_END);
    s->fd = -1;
    if (!s->daemon && secure)
        return pl_hsm_explain(PL_FAIL(ENCODING),
                              "%s and %s must be a certificate and its unencrypted key",
                              c->config->tls_cert, c->config->tls_key);
    PL_REQUIRE(s->daemon, DAEMON_START);
    if (!c->config->metrics)
        return PL_OK;
    return pl_hsm_explain(pl_metrics_start_public(c->config->metrics, write_metrics, c),
                          "--metrics %s", c->config->metrics);
}

void server_stop(struct console *c)
{
    struct server *s = c->server;
    if (!s)
        return;
    pl_metrics_stop();
    if (s->daemon)
        MHD_stop_daemon(s->daemon);
    if (s->fd >= 0)
        close(s->fd);
    pl_wr_free(&s->cert);
    pl_wr_free(&s->key);
    free(s);
}
