/* Requests to an agent whose keys and vaults are doubles. The input is steps with a line `--`
 * between them. The first line of each says what the rest is:
 *
 *     METHOD PATH [QUERY]   the body of a request to Transit, or to KV at /v1/kv or /v1/old
 *     native, ssh, kms      what a client writes to that socket
 *     clients TOKEN         the file of --clients, and the token of the requests that follow
 *     file NAME             a file beside a key's descriptor
 *     record PATH           the metadata and values of a path, as another desk has stored them
 *     value                 a value that another desk has stored
 *
 * Every response over HTTP is JSON. */
#include "agent_doubles.h"
#include "fuzz.h"

#include <pthread.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum { STEPS_MAX = 8, SOCKET_BYTES = 32 * 1024 };

static struct agent_config config = {.hsm.folder = "/nonexistent",
                                     .rule = {{.keys = "*,*/*", .manage = true}},
                                     .rules = 1,
                                     .mount = {{"transit", 7, "", 0},
                                               {"kv", 2, "", 2},
                                               {"old", 3, "", 1},
                                               {"a/b", 3, "aes256_gcm-", 0}},
                                     .mounts = 4,
                                     .kv_policy = {"{}", 2},
                                     .kms_key = "aes256_gcm"};
static const struct agent agent = {.config = &config};

static void request(struct agent_client *c, const char *method, char *rest, struct pl_span body)
{
    struct transit_http http = {.method = method,
                                .path = strsep(&rest, " "),
                                .token = "",
                                .content_type = "application/merge-patch+json",
                                .body = body};
    http.after = http.limit = http.version = http.depth = rest;
    json_auto_t *query = json_object();
    json_object_set_new_nocheck(query, "version", json_string_nocheck(rest));
    http.query = query;
    struct transit_response r = transit_respond(c, &http);
    json_auto_t *json = r.body;
    struct pl_wr text PL_CLEANUP(pl_wr_free) = r.text;
    if (!json && r.status != TRANSIT_NO_CONTENT) {
        json_error_t error;
        json = json_loadb((const char *)text.p, text.n, JSON_DECODE_INT_AS_REAL | JSON_ALLOW_NUL,
                          &error);
        FUZZ_CHECK(json || json_error_code(&error) == json_error_stack_overflow);
    }
}

static bool conversing;

/* A connection is served in the caller's thread, so that it has ended before the next step. */
int __real_pthread_create(pthread_t *thread, const pthread_attr_t *attributes, void *(*run)(void *),
                          void *arg);
FUZZ_DOUBLE(int, pthread_create,
            (pthread_t * thread, const pthread_attr_t *attributes, void *(*run)(void *), void *arg))
{
    if (!conversing)
        return __real_pthread_create(thread, attributes, run, arg);
    run(arg);
    return 0;
}

/* A refused login is not delayed. */
int __real_poll(struct pollfd *fds, nfds_t n, int timeout_ms);
FUZZ_DOUBLE(int, poll, (struct pollfd * fds, nfds_t n, int timeout_ms))
{
    return n ? __real_poll(fds, n, timeout_ms) : 0;
}

/* Nobody reads the responses, so the connection also ends when they fill the socket. */
static void converse(enum agent_socket socket, struct pl_span bytes)
{
    int end[2];
    FUZZ_CHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, end) == 0);
    bytes.n = bytes.n < SOCKET_BYTES ? bytes.n : SOCKET_BYTES;
    FUZZ_CHECK(pl_fd_write(end[0], bytes) == PL_OK && shutdown(end[0], SHUT_WR) == 0);
    conversing = true;
    agent_frames_serve(&agent, socket, end[1]);
    conversing = false;
    close(end[0]);
}

static void log_in(struct agent_client *c, const char *token, struct pl_span clients)
{
    doubles_put_file("clients", clients);
    if (agent_peers_load("/clients") != PL_OK)
        return;
    json_decref(c->peer);
    c->peer = agent_peer_of_token(token);
    agent_peers_forget();
}

static void perform(struct agent_client *c, struct pl_span body)
{
    char *line = fuzz_string(fuzz_until(&body, PL_LIT("\n"))), *rest = line;
    const char *word = strsep(&rest, " ");
    if (strcmp(word, "value") == 0)
        doubles_put_values(body);
    else if (!rest)
        converse(*word == 'k' ? AGENT_KMS : *word == 's' ? AGENT_SSH : AGENT_NATIVE, body);
    else if (strcmp(word, "clients") == 0)
        log_in(c, rest, body);
    else if (strcmp(word, "file") == 0)
        doubles_put_file(rest, body);
    else if (strcmp(word, "record") == 0)
        doubles_put_record(rest, body);
    else
        request(c, word, rest, body);
    free(line);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct agent_client c = {.agent = &agent, .socket = AGENT_TRANSIT, .user = geteuid()};
    struct pl_span steps = pl_span(data, size);
    config.rule->user = c.user;
    for (size_t i = 0; i < STEPS_MAX && steps.n; i++)
        perform(&c, fuzz_until(&steps, PL_LIT("\n--\n")));
    json_decref(c.peer);
    doubles_reset();
    return 0;
}
