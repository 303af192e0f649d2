/* The load on the Transit engine of HashiCorp Vault: HTTP/1.1 over TLS 1.3, with a thread for each
 * connection. The token is read from the file transit.token, and what to unwrap from
 * transit.ciphertext. The agent gets the same requests on
 * its Unix socket, which has neither TLS nor a token. */
#include "bench/floor.h"
#include "bench/typed.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

enum { MESSAGE_MAX = 256 * 1024, TOKEN_MAX = 512 };

static const struct typed_load *load;
static SSL_CTX *tls;
static struct pl_wr token, body;

static void write_body(void)
{
    const char *member = load->op == TYPED_WRAP ? "{\"plaintext\":" : "{\"input\":";
    body = pl_wr_heap(MESSAGE_MAX);
    if (load->op == TYPED_CREATE) {
        pl_wr_str(&body, "{\"type\":\"ed25519\"}");
        return;
    }
    if (load->op == TYPED_UNWRAP) {
        kit_need(load->batch == 1, "no batch");
        struct pl_wr ciphertext PL_CLEANUP(pl_wr_free) = pl_wr_heap(TOKEN_MAX);
        MUST(pl_file_read(&ciphertext, "transit.ciphertext", TOKEN_MAX));
        pl_wr_str(&body, "{\"ciphertext\":\"");
        pl_wr_bytes(&body, pl_wr_span(&ciphertext));
        pl_wr_str(&body, "\"}");
        return;
    }
    pl_wr_str(&body, load->batch > 1 ? "{\"batch_input\":[" : "");
    for (unsigned i = 0; i < load->batch; i++) {
        pl_wr_str(&body, i ? "," : "");
        pl_wr_str(&body, member);
        pl_wr_str(&body, "\"AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=\"}");
    }
    pl_wr_str(&body, load->batch > 1 ? "]}" : "");
    MUST(pl_wr_end(&body));
}

static void send_request(BIO *stream, char *buffer)
{
    static const char *const paths[TYPED_OPS] = {"sign/ed25519", "sign/p256",   "encrypt/wrap",
                                                 "hmac/mac",     "keys/",       "sign/rsa2048",
                                                 "sign/rsa3072", "decrypt/wrap"};
    static atomic_uint created;
    char name[64] = "";
    if (load->op == TYPED_CREATE)
        snprintf(name, sizeof(name), "key-%d-%u", (int)getpid(), created++);
    const int n = snprintf(buffer, MESSAGE_MAX,
                           "POST /v1/transit/%s%s HTTP/1.1\r\nHost: localhost\r\n"
                           "X-Vault-Token: %.*s\r\nContent-Length: %zu\r\n\r\n%.*s",
                           paths[load->op], name, (int)token.n, (const char *)token.p, body.n,
                           (int)body.n, (const char *)body.p);
    kit_need(n < MESSAGE_MAX && BIO_write(stream, buffer, n) == n, "sending");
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

static void receive_response(BIO *stream, char *buffer)
{
    size_t n = 0;
    do {
        const int got = BIO_read(stream, buffer + n, (int)(MESSAGE_MAX - 1 - n));
        kit_need(got > 0, "receiving");
        n += (size_t)got;
        buffer[n] = '\0';
    } while (!is_complete(buffer, n));
    if (strncmp(buffer, "HTTP/1.1 200", strlen("HTTP/1.1 200")) == 0 && !strstr(buffer, "\"error"))
        return;
    fprintf(stderr, "bench_typed: %.600s\n", buffer);
    _exit(1);
}

static BIO *connect_vault(void)
{
    BIO *stream = BIO_push(BIO_new_ssl(tls, 1), BIO_new_socket(floor_connect(load->target), 0));
    kit_need(stream && BIO_do_handshake(stream) == 1, "connecting to Vault");
    return stream;
}

static BIO *connect_agent(void)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    const int fd = socket(AF_UNIX, SOCK_STREAM, 0);
    snprintf(address.sun_path, sizeof(address.sun_path), "%s", load->target);
    kit_need(fd >= 0 && connect(fd, (struct sockaddr *)&address, sizeof(address)) == 0,
             load->target);
    return BIO_new_socket(fd, 0);
}

static void *run_connection(void *arg)
{
    static _Thread_local char buffer[MESSAGE_MAX];
    BIO *stream = tls ? connect_vault() : connect_agent();
    (void)arg;
    for (bool first = true;; first = false) {
        const int64_t began_ns = pl_clock_mono_ns();
        send_request(stream, buffer);
        receive_response(stream, buffer);
        typed_count(began_ns);
        if (first)
            typed_connected();
    }
    return NULL;
}

void typed_start_transit(const struct typed_load *wanted)
{
    load = wanted;
    token = pl_wr_heap(TOKEN_MAX);
    if (load->target[0] == '/') {
        pl_wr_str(&token, "unused");
    } else {
        tls = SSL_CTX_new(TLS_client_method());
        kit_need(tls && SSL_CTX_set_min_proto_version(tls, TLS1_3_VERSION) == 1, "TLS");
        MUST(pl_file_read(&token, "transit.token", TOKEN_MAX));
    }
    write_body();
    for (unsigned i = 0; i < load->connections; i++)
        typed_thread(run_connection, NULL);
}
