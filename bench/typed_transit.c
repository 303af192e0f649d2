/* The load on the Transit and KV engines, of HashiCorp Vault or of the agent: HTTP/1.1 over TLS
 * 1.3, with a thread for each connection. The token is read from the file transit.token, and what
 * to unwrap from transit.ciphertext. */
#include "bench/typed.h"

#include <openssl/ssl.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
    MESSAGE_MAX = 256 * 1024,
    FILE_MAX = 4096,
    ADDRESSES_MAX = 8,
    CONNECT_TRIES = 3,
    CONNECT_GAP_US = 2000
};
enum { SECRETS = 100 }; /* that reads choose from, as Server.write() of kv.py stores them */

struct connection {
    BIO *stream;      /* NULL: closed */
    unsigned address; /* the one to use, until it fails */
    struct typed_request request;
    char buffer[MESSAGE_MAX];
};

static const struct {
    const char *route, *member, *expected;
} requests[TYPED_OPS] = {
    [TYPED_ED25519] = {"sign", "input", "\"signature\""},
    [TYPED_P256] = {"sign", "input", "\"signature\""},
    [TYPED_RSA2048] = {"sign", "input", "\"signature\""},
    [TYPED_RSA3072] = {"sign", "input", "\"signature\""},
    [TYPED_WRAP] = {"encrypt", "plaintext", "\"ciphertext\""},
    [TYPED_UNWRAP] = {"decrypt", "ciphertext", "\"plaintext\""},
    [TYPED_MAC] = {"hmac", "input", "\"hmac\""},
    [TYPED_CREATE] = {.expected = "\"public_key\""},
    [TYPED_KV_READ] = {.expected = ""},
    [TYPED_KV_WRITE] = {.expected = "\"version\""},
    [TYPED_DAY] = {.expected = ""},
};

static const struct typed_load *load;
static SSL_CTX *tls;
static struct pl_wr token, body;
static char *address[ADDRESSES_MAX];
static unsigned addresses;

static void write_items(void)
{
    struct pl_wr data PL_CLEANUP(pl_wr_free) = pl_wr_heap(FILE_MAX);
    if (load->op == TYPED_UNWRAP)
        MUST(pl_file_read(&data, "transit.ciphertext", FILE_MAX));
    else
        pl_wr_str(&data, "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=");
    pl_wr_str(&body, load->batch > 1 ? "{\"batch_input\":[" : "");
    for (unsigned i = 0; i < load->batch; i++) {
        pl_wr_str(&body, i ? ",{\"" : "{\"");
        pl_wr_str(&body, requests[load->op].member);
        pl_wr_str(&body, "\":\"");
        pl_wr_bytes(&body, pl_wr_span(&data));
        pl_wr_str(&body, "\"}");
    }
    pl_wr_str(&body, load->batch > 1 ? "]}" : "");
}

static void write_body(void)
{
    body = pl_wr_heap(MESSAGE_MAX);
    if (load->op == TYPED_CREATE)
        pl_wr_str(&body, "{\"type\":\"ed25519\"}");
    else if (load->op == TYPED_KV_WRITE)
        pl_wr_str(&body, "{\"data\":{\"password\":\"00000000000000000000000000000000\"}}");
    else if (load->op == TYPED_DAY)
        typed_day_open();
    else if (load->op != TYPED_KV_READ)
        write_items();
    pl_wr_u8(&body, 0);
    MUST(pl_wr_end(&body));
}

static bool send_request(struct connection *c)
{
    static atomic_uint sent;
    const unsigned i = sent++;
    struct typed_request *r = &c->request;
    const char *text = load->op == TYPED_DAY ? r->body : (const char *)body.p;
    snprintf(r->expected, sizeof(r->expected), "%s", requests[load->op].expected);
    if (load->op == TYPED_DAY) {
        typed_day_next(r);
    } else if (load->op == TYPED_KV_READ) {
        snprintf(r->line, sizeof(r->line), "GET /v1/secret/data/%u/%u", i % SECRETS, i % SECRETS);
        snprintf(r->expected, sizeof(r->expected), "\"%032u\"", i % SECRETS);
    } else if (load->op == TYPED_KV_WRITE) {
        snprintf(r->line, sizeof(r->line), "POST /v1/secret/data/new-%d/%u", (int)getpid(), i);
    } else if (load->op == TYPED_CREATE) {
        snprintf(r->line, sizeof(r->line), "POST /v1/transit/keys/new-%d-%u", (int)getpid(), i);
    } else {
        snprintf(r->line, sizeof(r->line), "POST /v1/transit/%s/%s", requests[load->op].route,
                 load->key);
    }
    const int n = snprintf(c->buffer, MESSAGE_MAX,
                           "%s HTTP/1.1\r\nHost: localhost\r\nX-Vault-Token: %.*s\r\n"
                           "Content-Length: %zu\r\n\r\n%s",
                           r->line, (int)token.n, (const char *)token.p, strlen(text), text);
    kit_need(n < MESSAGE_MAX, "a shorter request");
    return BIO_write(c->stream, c->buffer, n) == n;
}

static bool is_complete(const char *response, size_t n)
{
    static const char length_header[] = "\r\nContent-Length: ", last_chunk[] = "\r\n0\r\n\r\n";
    const char *end = strstr(response, "\r\n\r\n"), *length = strstr(response, length_header);
    if (!end)
        return false;
    if (!length)
        return strcmp(response + n - strlen(last_chunk), last_chunk) == 0;
    return n >= (size_t)(end + 4 - response) + strtoul(length + strlen(length_header), NULL, 10);
}

static bool receive_response(struct connection *c)
{
    size_t n = 0;
    do {
        const int got = BIO_read(c->stream, c->buffer + n, (int)(MESSAGE_MAX - 1 - n));
        if (got <= 0)
            return false;
        n += (size_t)got;
        c->buffer[n] = '\0';
    } while (!is_complete(c->buffer, n));
    return true;
}

static bool open_stream(struct connection *c)
{
    c->stream = BIO_new_ssl_connect(tls);
    return c->stream && BIO_set_conn_hostname(c->stream, address[c->address]) == 1 &&
           BIO_set_conn_mode(c->stream, BIO_SOCK_NODELAY) == 1 && BIO_do_handshake(c->stream) == 1;
}

/* Makes one request, and never repeats it. After a failure, the buffer says why. */
static bool call(struct connection *c)
{
    if ((c->stream || open_stream(c)) && send_request(c) && receive_response(c))
        return strncmp(c->buffer, "HTTP/1.1 200", strlen("HTTP/1.1 200")) == 0 &&
               strstr(c->buffer, c->request.expected) && !strstr(c->buffer, "\"error");
    snprintf(c->buffer, MESSAGE_MAX, "the connection to %s failed", address[c->address]);
    BIO_free_all(c->stream);
    c->stream = NULL;
    c->address = (c->address + 1) % addresses;
    return false;
}

static void *run_connection(void *arg)
{
    struct connection *c = arg;
    /* A busy server may drop a connection whose handshake takes too long. */
    for (unsigned tries = 1; !call(c); tries++)
        if (c->stream || tries == CONNECT_TRIES)
            typed_failed(c->buffer);
    typed_connected();
    for (;;) {
        const int64_t began_ns = typed_next();
        if (!call(c))
            typed_failed(c->buffer);
        else if (c->request.is_write)
            typed_count_write(began_ns);
        else
            typed_count(began_ns);
    }
    return NULL;
}

void typed_start_transit(const struct typed_load *wanted)
{
    static struct connection connections[TYPED_CONNECTIONS_MAX];
    load = wanted;
    kit_need(requests[load->op].expected != NULL, "an operation of Transit or KV");
    kit_need(sigaction(SIGPIPE, &(struct sigaction){.sa_handler = SIG_IGN}, NULL) == 0, "SIGPIPE");
    for (char *rest = strdup(load->target); rest && addresses < ADDRESSES_MAX;)
        address[addresses++] = strsep(&rest, ",");
    token = pl_wr_heap(FILE_MAX);
    tls = SSL_CTX_new(TLS_client_method());
    kit_need(tls && SSL_CTX_set_min_proto_version(tls, TLS1_3_VERSION) == 1, "TLS");
    MUST(pl_file_read(&token, "transit.token", FILE_MAX));
    write_body();
    for (unsigned i = 0; i < load->connections; i++) {
        typed_thread(run_connection, &connections[i]);
        usleep(CONNECT_GAP_US);
    }
}
