/* HTTP/1.1 for Vault's API, through libmicrohttpd with a thread for each connection. */
#include "daemons/agent/server/server.h"
#include "daemons/agent/auth/auth.h"
#include "api/api.h"

#include <gnutls/abstract.h>
#include <microhttpd.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

enum {
    IDLE_PERIODS = 6, /* client timeouts for which a connection may wait for its next request */
    DISCARD_MAX = 32 << 20, /* of a body with a stated length */
    DISCARD_CHUNKED_MAX = 4 << 20,
};

struct upload {
    struct pl_wr body; /* `bad` once it is too large */
    size_t received;
    pl_err refusal; /* of its credential or connection; the thread's detail has the cause */
};

/* They are separate, so that TCP clients cannot use up the library's limit for both. */
static struct MHD_Daemon *unix_server, *tcp_server;

static void on_connection(void *agent, struct MHD_Connection *connection, void **state,
                          enum MHD_ConnectionNotificationCode code)
{
    if (code == MHD_CONNECTION_NOTIFY_CLOSED) {
        agent_client_release(*state);
        return;
    }
    const int fd =
        MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;
    int domain = AF_UNSPEC;
    socklen_t size = sizeof(domain);
    getsockopt(fd, SOL_SOCKET, SO_DOMAIN, &domain, &size);
    *state = agent_client_admit(agent, domain == AF_UNIX ? AGENT_TRANSIT : AGENT_TCP, fd);
    const union MHD_ConnectionInfo *tls =
        MHD_get_connection_info(connection, MHD_CONNECTION_INFO_GNUTLS_SESSION);
    if (*state && (!tls || agent_tls_begin(*state, tls->tls_session)))
        agent_client_deadline(*state, 1);
    else
        shutdown(fd, SHUT_RDWR);
}

static struct agent_client *client_of(struct MHD_Connection *connection)
{
    return MHD_get_connection_info(connection, MHD_CONNECTION_INFO_SOCKET_CONTEXT)->socket_context;
}

static void free_buffer(void *buffer)
{
    pl_wr_free(buffer);
    free(buffer);
}

static void on_completed(void *arg, struct MHD_Connection *connection, void **state,
                         enum MHD_RequestTerminationCode code)
{
    struct agent_client *c = client_of(connection);
    struct upload *u = *state;
    (void)arg, (void)code;
    if (u)
        pl_wr_free(&u->body);
    free(u);
    *state = NULL;
    if (c)
        agent_client_deadline(c, 0);
    transit_after_response();
    if (c)
        agent_client_deadline(c, IDLE_PERIODS);
}

static enum MHD_Result send_response(struct MHD_Connection *connection, struct transit_response r)
{
    json_auto_t *body = r.body;
    struct pl_wr *text = malloc(sizeof(*text));
    struct MHD_Response *response = NULL;
    if (!text) {
        pl_wr_free(&r.text);
        return MHD_NO;
    }
    *text = body ? pl_wr_heap(TRANSIT_RESPONSE_MAX) : r.text;
    const bool empty = r.status == TRANSIT_NO_CONTENT;
    const bool written = !empty && (body ? transit_json_write(text, body) : text->n > 0);
    if (written)
        pl_wr_u8(text, '\n');
    if (empty || (written && !text->bad))
        response = MHD_create_response_from_buffer_with_free_callback_cls(
            empty ? 0 : text->n, text->p, free_buffer, text);
    if (!response) {
        free_buffer(text);
        return MHD_NO;
    }
    MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE, "application/json");
    MHD_add_response_header(response, MHD_HTTP_HEADER_CACHE_CONTROL, "no-store");
    if (client_of(connection)->surplus && r.status == MHD_HTTP_SERVICE_UNAVAILABLE)
        MHD_add_response_header(response, MHD_HTTP_HEADER_RETRY_AFTER, "1");
    if (client_of(connection)->surplus)
        MHD_add_response_header(response, MHD_HTTP_HEADER_CONNECTION, "close");
    agent_client_deadline(client_of(connection), 1);
    const enum MHD_Result queued =
        MHD_queue_response(connection, r.status ? r.status : MHD_HTTP_OK, response);
    MHD_destroy_response(response);
    return queued;
}

static const char *header(struct MHD_Connection *connection, const char *name)
{
    return MHD_lookup_connection_value(connection, MHD_HEADER_KIND, name);
}

static const char *token_of(struct MHD_Connection *connection)
{
    static const char scheme[] = "Bearer ";
    const char *token = header(connection, "X-Vault-Token");
    const char *authorization = header(connection, MHD_HTTP_HEADER_AUTHORIZATION);
    if (!token && authorization && strncasecmp(authorization, scheme, strlen(scheme)) == 0)
        return authorization + strlen(scheme);
    return token ? token : "";
}

/* An oversized body is normally read and discarded, because most clients do not see a response
 * until they have sent everything. It is not if the client awaits permission to send, or if it is
 * huge. */
static bool refuses_unread(struct MHD_Connection *connection)
{
    const char *length = header(connection, MHD_HTTP_HEADER_CONTENT_LENGTH);
    const size_t max = header(connection, MHD_HTTP_HEADER_EXPECT) ? TRANSIT_BODY_MAX : DISCARD_MAX;
    return length && strtoull(length, NULL, 10) > max;
}

static struct upload *new_upload(struct agent_client *c, struct MHD_Connection *connection,
                                 const char *path)
{
    struct upload *u = malloc(sizeof(*u));
    agent_detail_clear();
    pl_err refusal = agent_authenticate(c, token_of(connection));
    c->surplus = !agent_client_claim_place(c, refusal == PL_OK);
    if (c->surplus)
        refusal = agent_explain(PL_FAIL(CALL_QUEUE), "the agent has too many connections");
    const bool known = refusal == PL_OK, large = known && !auth_login_mount(path).n;
    if (known)
        c->anonymous = false;
    if (u)
        *u = (struct upload){.body =
                                 pl_wr_heap(large ? TRANSIT_BODY_MAX : PL_LIMIT_LOGIN_BODY_BYTES),
                             .refusal = refusal};
    return u;
}

static pl_err too_large(void)
{
    return agent_explain(PL_FAIL(INPUT_SIZE),
                         "a body may have at most 1 MiB, and a login's 16 KiB");
}

/* libmicrohttpd sends no response before a body has ended, so this one goes past it. */
static enum MHD_Result cut_off(struct agent_client *c)
{
    static const char response[] = "HTTP/1.1 413 Content Too Large\r\nConnection: close\r\n"
                                   "Content-Type: application/json\r\n\r\n"
                                   "{\"errors\":[\"" TRANSIT_TOO_LARGE "\"]}\n";
    agent_log_failure(c, "receive", "", too_large());
    if (c->tls)
        (void)gnutls_record_send(c->tls, response, strlen(response));
    else
        (void)send(c->fd, response, strlen(response), MSG_DONTWAIT | MSG_NOSIGNAL);
    return MHD_NO;
}

static enum MHD_Result receive(struct agent_client *c, struct MHD_Connection *connection,
                               struct upload *u, struct pl_span part)
{
    const bool chunked = header(connection, MHD_HTTP_HEADER_TRANSFER_ENCODING);
    u->received += part.n;
    pl_wr_bytes(&u->body, part);
    return u->received > (chunked ? DISCARD_CHUNKED_MAX : DISCARD_MAX) ? cut_off(c) : MHD_YES;
}

static pl_err check_request(struct MHD_Connection *connection, const char *path,
                            const struct upload *u)
{
    /* Vault's other headers choose a node of its cluster, or satisfy checks that the agent lacks.
     */
    static const struct {
        const char *name, *feature;
    } refused[] = {{"X-Vault-Wrap-TTL", "response wrapping"},
                   {"X-Vault-Recover-Snapshot-Id", "recovery from a snapshot"},
                   {"X-Vault-Recover-Source-Path", "recovery from a snapshot"}};
    PL_TRY(transit_is_public(path) ? PL_OK : u->refusal);
    if (u->body.bad)
        return too_large();
    for (size_t i = 0; i < sizeof(refused) / sizeof(*refused); i++) {
        const char *value = header(connection, refused[i].name);
        if (value && *value && strcmp(value, "0") != 0)
            return TRANSIT_INVALID("%s is not supported", refused[i].feature);
    }
    return PL_OK;
}

static const char *argument(struct MHD_Connection *connection, const char *name)
{
    return MHD_lookup_connection_value(connection, MHD_GET_ARGUMENT_KIND, name);
}

static enum MHD_Result add_parameter(void *query, enum MHD_ValueKind kind, const char *name,
                                     const char *value)
{
    json_auto_t *text = json_string_nocheck(value ? value : "");
    const json_t *earlier = json_object_get(query, name);
    const bool conflicts = earlier && !json_equal(earlier, text);
    (void)kind;
    return json_object_set_nocheck(query, name, conflicts ? json_null() : text) == 0 ? MHD_YES
                                                                                     : MHD_NO;
}

static enum MHD_Result on_request(void *arg, struct MHD_Connection *connection, const char *path,
                                  const char *method, const char *version, const char *upload,
                                  size_t *upload_n, void **state)
{
    struct agent_client *c = client_of(connection);
    struct upload *u = *state;
    (void)arg, (void)version;
    if (!c)
        return MHD_NO;
    if (!u) {
        agent_client_deadline(c, 1);
        *state = u = new_upload(c, connection, path);
        if (!u || !refuses_unread(connection))
            return u ? MHD_YES : MHD_NO;
        u->body.bad = true;
    } else if (*upload_n) {
        const struct pl_span part = pl_span(upload, *upload_n);
        *upload_n = 0;
        return receive(c, connection, u, part);
    }
    /* A public path needs neither a credential nor a place, so probes are answered at a limit. */
    if (c->surplus && !transit_is_public(path))
        return send_response(connection, transit_failure(u->refusal));
    const pl_err e = check_request(connection, path, u);
    agent_log_failure(c, "receive", "", e);
    agent_client_deadline(c, 0);
    if (e != PL_OK) /* Transit has another status for an input that is too large */
        return send_response(
            connection,
            transit_failure(pl_err_code(e) == PL_E_INPUT_SIZE ? PL_FAIL(NET_REQUEST_SIZE) : e));
    const bool has_query =
        MHD_get_connection_values(connection, MHD_GET_ARGUMENT_KIND, NULL, NULL) > 0;
    json_auto_t *query = has_query ? json_object() : NULL;
    MHD_get_connection_values(connection, MHD_GET_ARGUMENT_KIND, add_parameter, query);
    const struct transit_http http = {.method = method,
                                      .query = query,
                                      .path = path,
                                      .token = token_of(connection),
                                      .name_space = header(connection, "X-Vault-Namespace"),
                                      .after = argument(connection, "after"),
                                      .limit = argument(connection, "limit"),
                                      .version = argument(connection, "version"),
                                      .depth = argument(connection, "depth"),
                                      .content_type =
                                          header(connection, MHD_HTTP_HEADER_CONTENT_TYPE),
                                      .body = pl_wr_span(&u->body)};
    return send_response(connection, transit_respond(c, &http));
}

/* Decodes the path and each part of the query, once, before anything else looks at them. A NUL
 * would cut the text short, so it and a malformed escape become DEL, which transit_respond()
 * refuses. */
static size_t unescape(void *arg, struct MHD_Connection *connection, char *text)
{
    size_t n = 0;
    (void)arg, (void)connection;
    for (const char *p = text; *p; p++) {
        uint8_t c = (uint8_t)*p;
        if (c == '%' && strnlen(p, 3) == 3 && pl_unhex(&c, 1, pl_span(p + 1, 2)) == PL_OK && c)
            p += 2;
        else if (*p == '%')
            c = 0x7f;
        text[n++] = (char)c;
    }
    text[n] = '\0';
    return n;
}

pl_err agent_http_load(const struct agent_config *config)
{
    /* A faulty certificate must not keep a client from being removed. */
    const pl_err e = config->clients_file ? agent_peers_load(config->clients_file) : PL_OK;
    PL_TRY(config->tls_cert ? agent_tls_load(config) : PL_OK);
    return e;
}

/* libmicrohttpd insists on a source of certificates, although agent_tls_begin() replaces it. */
static int no_certificate(gnutls_session_t session, const struct gnutls_cert_retr_st *info,
                          gnutls_pcert_st **chain, unsigned *chain_n, gnutls_ocsp_data_st **ocsp,
                          unsigned *ocsp_n, gnutls_privkey_t *key, unsigned *flags)
{
    (void)session, (void)info, (void)chain, (void)ocsp, (void)key;
    *chain_n = *ocsp_n = *flags = 0;
    return -1;
}

static struct MHD_Daemon *start_server(struct agent *agent, bool secure)
{
    static char priorities[] = "NORMAL:-VERS-ALL:+VERS-TLS1.3:+VERS-TLS1.2";
    struct MHD_OptionItem options[] = {
        {MHD_OPTION_HTTPS_PRIORITIES, 0, priorities},
        {MHD_OPTION_HTTPS_CERT_CALLBACK2, 0, __extension__(void *) no_certificate},
        {MHD_OPTION_END, 0, NULL},
    };
    const unsigned flags = MHD_USE_THREAD_PER_CONNECTION | MHD_USE_POLL_INTERNAL_THREAD |
                           MHD_USE_NO_LISTEN_SOCKET | MHD_USE_ITC | (secure ? MHD_USE_TLS : 0);
    return MHD_start_daemon(flags, 0, NULL, NULL, on_request, NULL, MHD_OPTION_NOTIFY_CONNECTION,
                            on_connection, agent, MHD_OPTION_NOTIFY_COMPLETED, on_completed, NULL,
                            MHD_OPTION_UNESCAPE_CALLBACK, unescape, NULL,
                            MHD_OPTION_CONNECTION_LIMIT, 2U * AGENT_TCP_CLIENTS_MAX,
                            MHD_OPTION_THREAD_STACK_SIZE, (size_t)AGENT_STACK_BYTES,
                            MHD_OPTION_ARRAY, secure ? options : options + 2, MHD_OPTION_END);
}

pl_err agent_http_start(struct agent *agent)
{
    PL_TRY(agent_http_load(agent->config));
    unix_server = start_server(agent, false);
    tcp_server = start_server(agent, agent->config->tls_cert != NULL);
    PL_REQUIRE(unix_server && tcp_server, DAEMON_START);
    return PL_OK;
}

void agent_http_serve(enum agent_socket socket, int fd)
{
    struct MHD_Daemon *server = socket == AGENT_TCP ? tcp_server : unix_server;
    struct sockaddr_storage peer = {0};
    socklen_t size = sizeof(peer);
    if (getpeername(fd, (struct sockaddr *)&peer, &size) != 0)
        close(fd);
    else /* it closes the descriptor if it fails */
        MHD_add_connection(server, fd, (struct sockaddr *)&peer, size);
}

void agent_http_stop(void)
{
    if (unix_server)
        MHD_stop_daemon(unix_server);
    if (tcp_server)
        MHD_stop_daemon(tcp_server);
    unix_server = tcp_server = NULL;
    agent_peers_forget();
    agent_tls_forget();
}
