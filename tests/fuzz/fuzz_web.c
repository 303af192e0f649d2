/* HTTP/1.1 once libmicrohttpd, GnuTLS or libcurl has taken it apart: requests to the console and to
 * the agent, the certificates of the agent's clients, and what a console answers to a requester.
 * The first byte selects one. Requests have a line `--` between them, and each is
 *
 *     METHOD PATH[?QUERY], a line `NAME: VALUE` for each header, an empty line, and the body. */
#include "curl_double.h"

/* The console's server needs no socket when its callbacks are called directly. */
#include "integrations/console/http.c" // NOLINT(bugprone-suspicious-include)

#include "integrations/console/listen.c" // NOLINT(bugprone-suspicious-include)
#include "daemons/agent/clients/tls.c"   // NOLINT(bugprone-suspicious-include)

#include "daemons/agent/server/server.h"
#include "platform/library.h"
#include "private/cleanup.h"

#include <openssl/x509v3.h>

enum { REQUESTS_MAX = 6, FIELDS_MAX = 16, NOW_S = 1795280700 /* when the seeds are valid */ };

/* ---- libmicrohttpd --------------------------------------------------------------------------- */

struct MHD_Connection {
    const char *method, *path;
    struct field {
        enum MHD_ValueKind kind;
        const char *name, *value;
    } field[FIELDS_MAX];
    size_t fields;
    union MHD_ConnectionInfo info;
    unsigned status;
};

static struct callbacks {
    MHD_AccessHandlerCallback request;
    MHD_RequestCompletedCallback completed;
    void *arg;
} agent_server;

FUZZ_DOUBLE(const char *, MHD_lookup_connection_value,
            (struct MHD_Connection * c, enum MHD_ValueKind kind, const char *name))
{
    for (const struct field *f = c->field; f < c->field + c->fields; f++)
        if (f->kind == kind && strcasecmp(f->name, name) == 0)
            return f->value;
    return NULL;
}

FUZZ_DOUBLE(int, MHD_get_connection_values,
            (struct MHD_Connection * c, enum MHD_ValueKind kind, MHD_KeyValueIterator each,
             void *arg))
{
    int n = 0;
    for (const struct field *f = c->field; f < c->field + c->fields; f++) {
        n += f->kind == kind;
        if (f->kind == kind && each)
            each(arg, kind, f->name, f->value);
    }
    return n;
}

FUZZ_DOUBLE(const union MHD_ConnectionInfo *, MHD_get_connection_info,
            (struct MHD_Connection * c, enum MHD_ConnectionInfoType type, ...))
{
    FUZZ_CHECK(type == MHD_CONNECTION_INFO_SOCKET_CONTEXT);
    return &c->info;
}

FUZZ_DOUBLE(enum MHD_Result, MHD_queue_response,
            (struct MHD_Connection * c, unsigned status, struct MHD_Response *response))
{
    FUZZ_CHECK(!c->status && response && status >= 200 && status < 600);
    c->status = status;
    return MHD_YES;
}

/* Keeps the agent's callbacks. The options up to the last of them have two pointers each. */
typedef size_t unescape_fn(void *arg, struct MHD_Connection *c, char *text);
static unescape_fn *agent_unescape;

FUZZ_DOUBLE(struct MHD_Daemon *, MHD_start_daemon,
            (unsigned flags, uint16_t port, MHD_AcceptPolicyCallback accepts, void *accepts_arg,
             MHD_AccessHandlerCallback request, void *arg, ...))
{
    va_list ap;
    (void)flags, (void)port, (void)accepts, (void)accepts_arg;
    va_start(ap, arg);
    while (va_arg(ap, int) != MHD_OPTION_NOTIFY_COMPLETED)
        (void)va_arg(ap, void *), (void)va_arg(ap, void *);
    agent_server = (struct callbacks){request, va_arg(ap, MHD_RequestCompletedCallback), arg};
    (void)va_arg(ap, void *);
    FUZZ_CHECK(va_arg(ap, int) == MHD_OPTION_UNESCAPE_CALLBACK);
    agent_unescape = va_arg(ap, unescape_fn *);
    va_end(ap);
    return (void *)&agent_server;
}

static void add_fields(struct MHD_Connection *c, enum MHD_ValueKind kind, char *text)
{
    const bool header = kind == MHD_HEADER_KIND;
    while (text && c->fields < FIELDS_MAX) {
        char *value = strsep(&text, header ? "\n" : "&");
        const char *name = strsep(&value, header ? ":" : "=");
        if (header)
            value = value ? value + strspn(value, " ") : NULL;
        c->field[c->fields++] = (struct field){kind, name, value};
    }
}

/* Makes the calls that the library would, and lets `check` see the status. */
static void serve(const struct callbacks *server, void *client, struct pl_span body,
                  void (*check)(struct MHD_Connection *c))
{
    char *head = fuzz_string(fuzz_until(&body, PL_LIT("\n\n"))), *rest = head;
    char *target = strsep(&rest, "\n");
    struct MHD_Connection c = {.method = strsep(&target, " "), .info.socket_context = client};
    void *state = NULL;
    char *path = strsep(&target, "?");
    if (path && server == &agent_server) {
        const size_t n = agent_unescape(NULL, &c, path);
        FUZZ_CHECK(n == strlen(path));
    }
    c.path = path ? path : "";
    add_fields(&c, MHD_GET_ARGUMENT_KIND, target);
    add_fields(&c, MHD_HEADER_KIND, rest);
    const size_t part[] = {0, body.n, 0};
    for (size_t i = 0; i < 3 && !c.status; i += i == 0 && !body.n ? 2 : 1)
        if (server->request(server->arg, &c, c.path, c.method, "HTTP/1.1", (const char *)body.p,
                            &(size_t){part[i]}, &state) != MHD_YES)
            break;
    server->completed(server->arg, &c, &state, MHD_REQUEST_TERMINATED_COMPLETED_OK);
    check(&c);
    free(head);
}

static bool has_credential(const struct MHD_Connection *c, const char *secret)
{
    for (const struct field *f = c->field; f < c->field + c->fields; f++)
        if (f->kind == MHD_HEADER_KIND && f->value && strstr(f->value, secret))
            return true;
    return false;
}

FUZZ_DOUBLE(void, pl_event, (enum pl_level level, const char *event, ...))
{
    (void)level, (void)event;
}

FUZZ_DOUBLE(void, pl_event_error, (const char *event, const char *what, pl_err e))
{
    (void)event, (void)what, (void)e;
}

/* ---- Approval files, which fuzz_approval.c reads --------------------------------------------- */

static struct pl_approval *the_request;

/* There is one valid file, which the word "request" stands for. It is parsed only once. */
pl_err __real_pl_approval_open(struct pl_approval **out, const void *bytes, size_t n);
FUZZ_DOUBLE(pl_err, pl_approval_open, (struct pl_approval * *out, const void *bytes, size_t n))
{
    static const char path[] = PL_SOURCE_ROOT "/tests/fuzz/corpus/approval/ask.json";
    static struct pl_wr file;
    if (!the_request) {
        file = pl_wr_heap(PL_APPROVAL_BYTES_MAX);
        FUZZ_CHECK(pl_file_read(&file, path, file.max) == PL_OK &&
                   __real_pl_approval_open(&the_request, file.p, file.n) == PL_OK);
    }
    const bool valid = pl_span_is(pl_span(bytes, n), "request") ||
                       pl_span_is(pl_span(bytes, n), pl_approval_bytes(the_request).p);
    *out = valid ? the_request : NULL;
    return valid ? PL_OK : PL_FAIL(JSON_SYNTAX);
}

FUZZ_DOUBLE(void, pl_approval_close, (struct pl_approval * a))
{
    FUZZ_CHECK(!a || a == the_request);
}

FUZZ_DOUBLE(json_t *, request_summary, (const struct console *c, const struct pl_approval *a))
{
    (void)c;
    return json_pack("{ss,ss}", "name", pl_approval_about(a)->key, "op", pl_approval_about(a)->op);
}

/* ---- The console, without keys and with its records in memory -------------------------------- */

static json_t *records; /* by kind, then by name */

static json_t *records_of(const char *kind, const char *name)
{
    FUZZ_CHECK(!strchr(name, '/') && *name != '.');
    if (!json_object_get(records, kind))
        json_object_set_new(records, kind, json_object());
    return json_object_get(records, kind);
}

FUZZ_DOUBLE(pl_err, record_write,
            (const struct console *c, const char *kind, const char *name, const json_t *record))
{
    (void)c;
    FUZZ_CHECK(json_object_set_new(records_of(kind, name), name, json_deep_copy(record)) == 0);
    return PL_OK;
}

FUZZ_DOUBLE(json_t *, record_read, (const struct console *c, const char *kind, const char *name))
{
    (void)c;
    return json_deep_copy(json_object_get(records_of(kind, name), name));
}

FUZZ_DOUBLE(bool, record_remove, (const struct console *c, const char *kind, const char *name))
{
    (void)c;
    return json_object_del(records_of(kind, name), name) == 0;
}

FUZZ_DOUBLE(json_t *, record_list, (const struct console *c, const char *kind))
{
    (void)c;
    return json_deep_copy(records_of(kind, ""));
}

FUZZ_DOUBLE(int64_t, console_now, (void)) { return NOW_S; }

FUZZ_DOUBLE(pl_err, pl_clock_wall, (int64_t *out_s))
{
    *out_s = NOW_S;
    return PL_OK;
}

/* Seeds can therefore name a link or a receipt. */
FUZZ_DOUBLE(pl_err, pl_entropy, (void *out, size_t n))
{
    memset(out, 0, n);
    return PL_OK;
}

FUZZ_DOUBLE(struct handle *, handle_take, (const struct console *c))
{
    static struct handle without_vaults;
    (void)c;
    return &without_vaults;
}

FUZZ_DOUBLE(void, handle_release, (struct handle * *handle)) { *handle = NULL; }

FUZZ_DOUBLE(pl_err, pl_hsm_key_find,
            (char *out_path, bool *out_named, struct pl_hsm *hsm, const char *name))
{
    (void)out_path, (void)out_named, (void)hsm;
    FUZZ_CHECK(!strchr(name, '/') && *name != '.');
    return PL_FAIL(NAME_UNKNOWN);
}

FUZZ_DOUBLE(json_t *, request_key_known, (const struct console *c, struct pl_approval *a))
{
    (void)c, (void)a;
    return json_true();
}

FUZZ_DOUBLE(struct reply, overview_show, (const struct call *call))
{
    return reply_ok(json_incref(call->json));
}

FUZZ_DOUBLE(json_t *, vaults_down, (const struct console *c))
{
    (void)c;
    return json_object();
}

/* The console serves only a connection that has a slot, for which any address will do here. */
FUZZ_DOUBLE(void, pl_slot_set_authenticated, (struct pl_slot * slot, bool authenticated))
{
    (void)slot, (void)authenticated;
}

/* Without a secret, only the page, a sign-in and a request with a known id are served. */
static void check_console(struct MHD_Connection *c)
{
    const bool open = find_asset(c->method, c->path) || strcmp(c->path, "/api/session") == 0 ||
                      strncmp(c->path, "/api/requests/", strlen("/api/requests/")) == 0;
    FUZZ_CHECK(c->status != 200 || open || has_credential(c, "secret-") ||
               has_credential(c, "AAAAAAAA"));
}

/* The token is secret-requester, and each role has a session secret-ROLE. */
static void read_console(struct pl_span in)
{
    static const char *const roles[] = {"data-owner", "approver", "administrator"};
    static const struct console_config config = {.hsm.folder = "/dev/null",
                                                 .data_owners = "/dev/null"};
    struct console c = {.config = &config, .inbox = json_object()};
    records = json_object();
    for (size_t i = 0; i < sizeof(roles) / sizeof(*roles); i++) {
        char secret[32], id[ID_SIZE];
        snprintf(secret, sizeof(secret), "secret-%s", roles[i]);
        console_digest(id, pl_span_str(secret));
        json_object_set_new(records_of("sessions", id), id,
                            json_pack("{ss,ss,sI}", "role", roles[i], "name", "ann", "expires",
                                      (json_int_t)NOW_S + 1));
    }
    console_digest(c.token_id, PL_LIT("secret-requester"));
    snprintf(c.url, sizeof(c.url), "https://c");
    for (size_t i = 0; i < REQUESTS_MAX && in.n; i++)
        serve(&(struct callbacks){on_request, on_end, &c}, &c, fuzz_until(&in, PL_LIT("\n--\n")),
              check_console);
    json_decref(c.inbox);
    json_decref(c.decisions);
    json_decref(records);
}

/* The option --url. Requests are compared with the result, which has only a host and a port. */
static void read_origin(struct pl_span in)
{
    static struct console c;
    char *url = fuzz_string(in);
    if (set_origin(&c, url) == PL_OK)
        FUZZ_CHECK(!strpbrk(strstr(c.url, "//") + 2, "/@?# "));
    free(url);
}

/* ---- The agent; fuzz_agent_server.c goes on where this ends ---------------------------------- */

FUZZ_DOUBLE(struct transit_response, transit_respond,
            (struct agent_client * c, const struct transit_http *http))
{
    FUZZ_CHECK(strcmp(http->token, c->agent->token) == 0 || transit_is_public(http->path));
    return (struct transit_response){.body = json_object()};
}

FUZZ_DOUBLE(void, transit_after_response, (void)) {}

static void check_agent(struct MHD_Connection *c)
{
    FUZZ_CHECK(c->status != 200 || transit_is_public(c->path) || has_credential(c, "secret"));
}

static void read_agent(struct pl_span in)
{
    static const struct agent_config config;
    static struct agent agent = {.config = &config, .token = "secret"};
    struct agent_client client = {.agent = &agent, .socket = AGENT_TCP, .fd = -1};
    FUZZ_CHECK(agent_server.request || agent_http_start(&agent) == PL_OK);
    for (size_t i = 0; i < REQUESTS_MAX && in.n; i++)
        serve(&agent_server, &client, fuzz_until(&in, PL_LIT("\n--\n")), check_agent);
}

/* If OpenSSL finds DNS names or URIs in the certificate, the client has no other name. */
static void check_name(struct pl_span der, struct pl_span name)
{
    X509 *certificate = d2i_X509(NULL, &der.p, (long)der.n);
    GENERAL_NAMES *all =
        certificate ? X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL) : NULL;
    bool has_any = false, has_this = false;
    for (int i = 0; i < sk_GENERAL_NAME_num(all); i++) {
        int type = 0;
        const ASN1_STRING *one = GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(all, i), &type);
        if (type != GEN_DNS && type != GEN_URI)
            continue;
        has_any = true;
        has_this |= pl_span_eq(name, pl_span(one->data, (size_t)one->length));
    }
    GENERAL_NAMES_free(all);
    X509_free(certificate);
    FUZZ_CHECK(has_this || !has_any);
}

static void read_certificate(struct pl_span in)
{
    const gnutls_datum_t der = {(uint8_t *)(uintptr_t)in.p, (unsigned)in.n};
    json_auto_t *names = json_array();
    gnutls_x509_crt_t certificate = NULL;
    FUZZ_CHECK(gnutls_x509_crt_init(&certificate) == 0);
    if (gnutls_x509_crt_import(certificate, &der, GNUTLS_X509_FMT_DER) == 0)
        read_names(names, certificate);
    gnutls_x509_crt_deinit(certificate);
    if (json_array_size(names))
        check_name(in, pl_span_str(json_string_value(json_array_get(names, 0))));
}

/* ---- A requester ----------------------------------------------------------------------------- */

/* The token travels unencrypted only to what libcurl, too, takes for this machine. */
static CURLcode perform_checked(CURL *curl)
{
    CURLU *url = curl_url();
    char *host = NULL;
    if (strncmp(transfer.url, "https://", strlen("https://")) != 0 &&
        curl_url_set(url, CURLUPART_URL, transfer.url, 0) == CURLUE_OK &&
        curl_url_get(url, CURLUPART_HOST, &host, 0) == CURLUE_OK)
        FUZZ_CHECK(!strcmp(host, "localhost") || !strcmp(host, "127.0.0.1") ||
                   !strcmp(host, "[::1]"));
    curl_free(host);
    curl_url_cleanup(url);
    return double_perform(curl);
}

FUZZ_DOUBLE(bool, pl_library_load, (const char *soname, const struct pl_library_function *wanted))
{
    const struct pl_library_function known[] = {
        {"curl_easy_init", double_init},        {"curl_easy_cleanup", double_cleanup},
        {"curl_easy_setopt", double_setopt},    {"curl_easy_getinfo", double_getinfo},
        {"curl_easy_perform", perform_checked}, {0}};
    (void)soname;
    for (const struct pl_library_function *f = known; wanted->name; f++, wanted++) {
        FUZZ_CHECK(f->name && strcmp(f->name, wanted->name) == 0);
        memcpy(wanted->pointer, &f->pointer, sizeof(f->pointer));
    }
    return true;
}

FUZZ_DOUBLE(pl_err, pl_input_read_token, (struct pl_wr * out, const char *path, size_t max))
{
    *out = pl_wr_heap(max);
    pl_wr_str(out, path);
    return pl_wr_end(out);
}

static void check_printable(const char *text)
{
    for (; *text; text++)
        FUZZ_CHECK(*text >= ' ' && *text <= '~');
}

/* The console's URL on one line, then its answers. */
static void read_inbox(struct pl_span in)
{
    char *url = fuzz_string(fuzz_until(&in, PL_LIT("\n")));
    struct pl_approval *request PL_CLEANUP(pl_approval_cleanup) = NULL;
    struct pl_inbox *inbox = NULL;
    size_t added = 0;
    curl_answers = in;
    if (pl_approval_open(&request, "request", strlen("request")) == PL_OK &&
        pl_inbox_post(&inbox,
                      &(struct pl_inbox_config){.url = url, .token_file = "token", .from = "me"},
                      request) == PL_OK) {
        check_printable(pl_inbox_link(inbox));
        for (size_t i = 0; i < REQUESTS_MAX && curl_answers.n; i++)
            if (pl_inbox_wait(inbox, request, 0, &added) != PL_OK)
                check_printable(pl_hsm_detail());
        pl_inbox_close(inbox, PL_INBOX_DONE);
    }
    free(url);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct fuzz_parser parsers[] = {{'c', read_console}, {'o', read_origin},
                                                 {'a', read_agent},   {'t', read_certificate},
                                                 {'i', read_inbox},   {0}};
    return fuzz_one_of(parsers, data, size);
}
