/* A pool of connections to the agent, one for each call in progress. */
#include "integrations/pkcs11/internal.h"
#include "platform/unix.h"

#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum {
    CONNECTIONS_MAX = 128, /* further calls wait; the agent allows one user 512 */
    LENGTH_BYTES = 4,
    FIRST_READ_BYTES = 256,
    PING_MS = 10000,
};

static struct connection {
    int fd;
    bool open, busy;
} pool[CONNECTIONS_MAX];

static char socket_path[PATH_MAX];
static _Atomic bool has_answered;

/* Without the variable, an earlier choice stays: nginx clears its workers' environment. */
void p11_connections_configure(void)
{
    const char *named = secure_getenv(PL_AGENT_VARIABLE);
    const char *runtime = secure_getenv("XDG_RUNTIME_DIR");
    has_answered = false;
    if (named && *named) {
        snprintf(socket_path, sizeof(socket_path), "%s", named);
    } else if (!*socket_path) {
        if (runtime)
            snprintf(socket_path, sizeof(socket_path), "%s/pleiad-agent/agent.sock", runtime);
        if (!runtime || access(socket_path, F_OK) != 0)
            snprintf(socket_path, sizeof(socket_path), "%s", PL_AGENT_SYSTEM_SOCKET);
    }
}

static void disconnect(struct connection *c)
{
    if (c->open)
        close(c->fd);
    c->open = false;
}

void p11_connections_close(bool also_busy)
{
    for (struct connection *c = pool; c < pool + CONNECTIONS_MAX; c++)
        if (also_busy || !c->busy) {
            disconnect(c);
            c->busy = false;
        }
}

static struct connection *take(void)
{
    p11_lock();
    for (;; p11_wait())
        for (struct connection *c = pool; c < pool + CONNECTIONS_MAX; c++)
            if (!c->busy) {
                c->busy = true;
                p11_unlock();
                return c;
            }
}

static void put(struct connection *c, bool reusable)
{
    p11_lock();
    if (!reusable)
        disconnect(c);
    c->busy = false;
    p11_wake();
    p11_unlock();
}

static bool reconnect(struct connection *c)
{
    p11_lock(); /* so that a child of fork knows every descriptor that it inherits */
    disconnect(c);
    c->fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    c->open = c->fd >= 0;
    p11_unlock();
    return c->open && TEMP_FAILURE_RETRY(pl_unix_connect(c->fd, socket_path)) == 0;
}

static bool send_all(int fd, struct pl_span bytes)
{
    for (size_t sent = 0; sent < bytes.n;) {
        const ssize_t n =
            TEMP_FAILURE_RETRY(send(fd, bytes.p + sent, bytes.n - sent, MSG_NOSIGNAL));
        if (n < 0)
            return false;
        sent += (size_t)n;
    }
    return true;
}

/* Reads one frame with its length. A short one takes a single system call. */
static bool receive_frame(int fd, struct pl_wr *frame)
{
    size_t wanted = FIRST_READ_BYTES;
    do {
        const size_t missing = wanted - frame->n;
        uint8_t *room = pl_wr_take(frame, missing);
        errno = room ? ECONNRESET : EMSGSIZE;
        const ssize_t n = room ? TEMP_FAILURE_RETRY(recv(fd, room, missing, 0)) : 0;
        if (n <= 0)
            return false;
        frame->n -= missing - (size_t)n;
        struct pl_rd r = pl_rd(pl_wr_span(frame));
        if (frame->n >= LENGTH_BYTES)
            wanted = LENGTH_BYTES + (size_t)pl_rd_be32(&r);
    } while (frame->n < wanted);
    return true;
}

static bool answers_in_time(int fd)
{
    errno = ETIMEDOUT;
    return TEMP_FAILURE_RETRY(poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, PING_MS)) > 0;
}

/* Sending fails on a connection to an agent that has since restarted, and is then repeated. A
 * request that was sent whole is never repeated, since the agent may have performed it. */
static bool exchange(struct connection *c, struct pl_span request, bool ping, struct p11_reply *out)
{
    const bool sent =
        (c->open && send_all(c->fd, request)) || (reconnect(c) && send_all(c->fd, request));
    if (!sent || (ping && !answers_in_time(c->fd)) || !receive_frame(c->fd, &out->frame))
        return false;
    errno = EPROTO;
    return pl_agent_response_read(&out->response, pl_span_sub(pl_wr_span(&out->frame), LENGTH_BYTES,
                                                              out->frame.n - LENGTH_BYTES)) ==
           PL_OK;
}

static CK_RV result_of(const struct pl_agent_response *r)
{
    static const CK_RV by_status[] = {
        [PL_AGENT_INVALID] = CKR_DATA_INVALID,
        [PL_AGENT_UNSUPPORTED] = CKR_KEY_FUNCTION_NOT_PERMITTED,
        [PL_AGENT_TOO_LARGE] = CKR_DATA_LEN_RANGE,
        [PL_AGENT_NO_KEY] = CKR_KEY_HANDLE_INVALID,
        [PL_AGENT_EXISTS] = CKR_ATTRIBUTE_VALUE_INVALID,
        [PL_AGENT_DENIED] = CKR_FUNCTION_REJECTED,
        [PL_AGENT_MISMATCH] = CKR_SIGNATURE_INVALID,
        [PL_AGENT_UNAVAILABLE] = CKR_DEVICE_ERROR,
    };
    if (r->status == PL_AGENT_OK)
        return CKR_OK;
    return p11_refuse(r->status < P11_COUNT(by_status) ? by_status[r->status] : CKR_FUNCTION_FAILED,
                      "%.*s", (int)r->data.n, (const char *)r->data.p);
}

CK_RV p11_call(struct p11_reply *out, const struct pl_agent_request *request)
{
    struct pl_wr frame PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_AGENT_REQUEST_MAX);
    *out = (struct p11_reply){.frame = pl_wr_heap(LENGTH_BYTES + PL_AGENT_RESPONSE_MAX)};
    pl_agent_request_write(&frame, request);
    P11_REQUIRE(!frame.bad, CKR_DATA_LEN_RANGE);
    struct connection *c = take();
    const bool answered = exchange(c, pl_wr_span(&frame), request->op == PL_AGENT_PING, out);
    const int reason = errno;
    put(c, answered);
    if (answered) {
        has_answered = true;
        return result_of(&out->response);
    }
    return p11_refuse(CKR_DEVICE_ERROR,
                      "%s: %s; start pleiad agent, set " PL_AGENT_VARIABLE
                      ", and check that the agent serves this user",
                      socket_path, strerrordesc_np(reason));
}

CK_RV p11_call_with(struct p11_reply *out, const struct pl_agent_key *key,
                    struct pl_agent_request request)
{
    struct pl_wr inner PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_AGENT_REQUEST_MAX);
    request.name = key->name;
    if (!(key->flags & PL_AGENT_KEY_SESSION))
        return p11_call(out, &request);
    pl_agent_request_write(&inner, &request);
    P11_REQUIRE(!inner.bad, CKR_DATA_LEN_RANGE);
    return p11_call(out, &(struct pl_agent_request){
                             .op = PL_AGENT_USE_SESSION_KEY,
                             .data = pl_span(inner.p + LENGTH_BYTES, inner.n - LENGTH_BYTES),
                             .extra = key->sealed});
}

void p11_reply_free(struct p11_reply *reply) { pl_wr_free(&reply->frame); }

/* Java discards a token for good, with every loaded key, if its slot is ever empty. */
bool p11_agent_is_present(void)
{
    struct p11_reply reply PL_CLEANUP(p11_reply_free) = {0};
    return has_answered ||
           p11_call(&reply, &(struct pl_agent_request){.op = PL_AGENT_PING}) == CKR_OK;
}
