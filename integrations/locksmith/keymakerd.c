/* pleiad-keymakerd: generates bundles inside an enclave. libmicrohttpd serves all requests in one
 * thread. Requests and bundles are public and the client verifies the proof, so there is no TLS. */
#include "daemons/common/daemon.h"
#include "integrations/locksmith/locksmith.h"

#include <microhttpd.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { CONNECTIONS = 32, IDLE_S = 10, REQUEST_MAX = PL_LS_KEYRING_MAX };

struct keymaker {
    struct pl_tee_device *tee;
    bool once, single_holder;
    bool spent; /* with --once: a bundle has been generated */
};

struct request {
    struct pl_wr body;
    bool generated;
};

static enum MHD_Result respond(struct MHD_Connection *connection, unsigned status,
                               struct pl_wr *json)
{
    struct MHD_Response *response =
        MHD_create_response_from_buffer(json->n, json->p, MHD_RESPMEM_MUST_COPY);
    if (!response)
        return MHD_NO;
    enum MHD_Result result = MHD_add_response_header(response, "Content-Type", "application/json");
    if (result == MHD_YES)
        result = MHD_queue_response(connection, status, response);
    MHD_destroy_response(response);
    return result;
}

static enum MHD_Result respond_error(struct MHD_Connection *connection, unsigned status,
                                     const char *text)
{
    struct pl_wr json PL_CLEANUP(pl_wr_free) = pl_wr_heap(4 * (size_t)PL_LS_DETAIL_MAX);
    struct pl_jw j = pl_jw(&json);
    pl_jw_open(&j, '{');
    pl_jw_put_text(&j, "error", text);
    pl_jw_close(&j, '}');
    pl_event(PL_LOG_WARN, "refused", "status", pl_num(status), "text", text, NULL);
    return respond(connection, status, &json);
}

static pl_err generate(struct pl_wr *out, const struct keymaker *k, struct pl_span body)
{
    json_t *request PL_CLEANUP(pl_ls_json_free) = NULL;
    struct pl_ls_holders holders PL_CLEANUP(pl_ls_holders_free) = {0};
    struct pl_ls_parameters parameters;
    PL_TRY(pl_ls_json_parse(&request, body));
    PL_TRY(pl_ls_parameters_read(&parameters, &holders, request, false));
    PL_LS_REQUIRE(parameters.threshold > 1 || k->single_holder, QUORUM_PARAMETERS,
                  "threshold 1 needs a keymaker started with --insecure-single-holder");
    struct pl_ls_recipe recipe = {
        .quorum = {.holders = &holders, .threshold = parameters.threshold},
        .request = request,
        .tee = k->tee};
    PL_TRY(pl_clock_wall(&recipe.quorum.now_s));
    PL_TRY(pl_ls_bundle_generate(out, &recipe));
    pl_event(PL_LOG_INFO, "generated", "holders", pl_num(holders.n), "threshold",
             pl_num(parameters.threshold), NULL);
    return PL_OK;
}

static enum MHD_Result finish_request(struct keymaker *k, struct MHD_Connection *connection,
                                      struct request *r)
{
    struct pl_wr bundle PL_CLEANUP(pl_wr_free) = {0};
    if (r->body.bad)
        return respond_error(connection, MHD_HTTP_CONTENT_TOO_LARGE, "the request exceeds 4 MiB");
    if (k->spent)
        return respond_error(connection, MHD_HTTP_SERVICE_UNAVAILABLE, "the keymaker is stopping");
    pl_failure_clear();
    pl_err e = generate(&bundle, k, pl_wr_span(&r->body));
    if (e != PL_OK) {
        enum pl_class class_ = pl_err_class(e);
        bool invalid = class_ == PL_C_INVALID || class_ == PL_C_LIMIT;
        return respond_error(connection,
                             invalid ? MHD_HTTP_BAD_REQUEST : MHD_HTTP_INTERNAL_SERVER_ERROR,
                             pl_ls_message(e));
    }
    r->generated = true;
    k->spent = k->once;
    return respond(connection, MHD_HTTP_OK, &bundle);
}

static enum MHD_Result begin_request(struct MHD_Connection *connection, const char *url,
                                     const char *method, void **state)
{
    char health[] = "{\"service\":\"keymaker\",\"status\":\"ok\"}";
    bool is_health = strcmp(url, "/health") == 0;
    uint64_t length = 0;
    if (!is_health && strcmp(url, "/generate_quorum") != 0)
        return respond_error(connection, MHD_HTTP_NOT_FOUND, "there is no such route");
    if (strcmp(method, is_health ? "GET" : "POST") != 0)
        return respond_error(connection, MHD_HTTP_METHOD_NOT_ALLOWED,
                             "use GET /health or POST /generate_quorum");
    if (is_health)
        return respond(connection, MHD_HTTP_OK,
                       &(struct pl_wr){.p = (uint8_t *)health, .n = strlen(health)});
    const char *stated = MHD_lookup_connection_value(connection, MHD_HEADER_KIND, "Content-Length");
    if (pl_undecimal(&length, pl_span_str(stated)) == PL_OK && length > REQUEST_MAX)
        return respond_error(connection, MHD_HTTP_CONTENT_TOO_LARGE, "the request exceeds 4 MiB");
    struct request *r = calloc(1, sizeof(*r));
    if (!r)
        return MHD_NO;
    r->body = pl_wr_heap(REQUEST_MAX);
    *state = r;
    return MHD_YES;
}

static enum MHD_Result on_request(void *keymaker, struct MHD_Connection *connection,
                                  const char *url, const char *method, const char *version,
                                  const char *data, size_t *data_n, void **state)
{
    struct request *r = *state;
    (void)version;
    if (!r)
        return begin_request(connection, url, method, state);
    if (!*data_n)
        return finish_request(keymaker, connection, r);
    pl_wr_bytes(&r->body, pl_span(data, *data_n));
    *data_n = 0;
    return MHD_YES;
}

static void on_completed(void *keymaker, struct MHD_Connection *connection, void **state,
                         enum MHD_RequestTerminationCode why)
{
    const struct keymaker *k = keymaker;
    struct request *r = *state;
    (void)connection;
    (void)why;
    if (!r)
        return;
    if (r->generated && k->once)
        (void)kill(getpid(), SIGTERM);
    pl_wr_free(&r->body);
    free(r);
    *state = NULL;
}

static pl_err serve(struct keymaker *k, const char *listen_at)
{
    int listener PL_CLEANUP(pl_ls_close) = -1;
    int signals PL_CLEANUP(pl_ls_close) = pl_daemon_signals();
    struct pl_ls_address address;
    char listening[PL_LS_ADDRESS_TEXT];
    PL_REQUIRE(signals >= 0, NET_SYSTEM);
    PL_TRY(pl_process_harden());
    PL_TRY(pl_ls_protect_memory());
    PL_TRY(PL_LS_EXPLAIN(pl_ls_address_parse(&address, listen_at), "%s", listen_at));
    PL_TRY(PL_LS_EXPLAIN(pl_ls_listen(&listener, &address), "%s", listen_at));
    struct MHD_Daemon *http =
        MHD_start_daemon(MHD_USE_POLL_INTERNAL_THREAD | MHD_USE_ITC, 0, NULL, NULL, on_request, k,
                         MHD_OPTION_LISTEN_SOCKET, listener, MHD_OPTION_NOTIFY_COMPLETED,
                         on_completed, k, MHD_OPTION_CONNECTION_LIMIT, (unsigned)CONNECTIONS,
                         MHD_OPTION_CONNECTION_TIMEOUT, (unsigned)IDLE_S, MHD_OPTION_END);
    PL_REQUIRE(http, NET_SYSTEM);
    listener = -1; /* libmicrohttpd closes it */
    pl_ls_address_format(listening, &address);
    pl_event(PL_LOG_INFO, "ready", "listen", listening, "tee", pl_tee_self(k->tee)->tee, NULL);
    struct pollfd p = {.fd = signals, .events = POLLIN};
    while (poll(&p, 1, -1) <= 0 || !pl_daemon_ends(signals))
        continue;
    MHD_stop_daemon(http);
    return PL_OK;
}

int main(int argc, char **argv)
{
    const char *from_environment = getenv("KEYMAKER_LISTEN_ADDR");
    struct pl_dopt opts[] = {
        {"listen", "ADDRESS", "HOST:PORT or vsock:any:PORT; also KEYMAKER_LISTEN_ADDR",
         from_environment && *from_environment ? from_environment : "0.0.0.0:8080", false},
        {"once", NULL, "exit after the first bundle", NULL, false},
        {"insecure-single-holder", NULL, "accept threshold 1", NULL, false},
        {"tee", "NAME", "the TEE back end; without it, the first that is present", NULL, false},
        {0},
    };
    int code = pl_daemon_options(opts, "pleiad-keymakerd",
                                 "generates quorum bundles inside an enclave", argc, argv);
    if (code >= 0)
        return code;
    struct keymaker k = {.once = pl_daemon_opt(opts, "once") != NULL,
                         .single_holder = pl_daemon_opt(opts, "insecure-single-holder") != NULL};
    pl_err e = pl_tee_open(&k.tee, pl_daemon_opt(opts, "tee"));
    if (e == PL_OK)
        e = serve(&k, pl_daemon_opt(opts, "listen"));
    pl_tee_close(k.tee);
    if (e != PL_OK)
        pl_event(PL_LOG_ERROR, "failed", "code", pl_code_name(pl_err_code(e)), "text",
                 pl_ls_message(e), NULL);
    return e == PL_OK ? 0 : 1;
}
