#include "integrations/locksmith/socket.h"

#include "platform/net/lookup.h"
#include "platform/unix.h"

#include <errno.h>
#include <linux/vm_sockets.h>
#include <netdb.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

enum { BACKLOG = 128, START_PATIENCE_MS = 10000, RETRY_MS = 20, READ_BYTES = 16 * 1024 };

static pl_err parse_vsock(struct pl_ls_address *out, struct pl_span text)
{
    const uint8_t *colon = memchr(text.p, ':', text.n);
    uint64_t cid = (uint32_t)VMADDR_CID_ANY, port = 0;
    PL_LS_REQUIRE(colon, NET_ADDRESS, "write vsock:CID:PORT");
    struct pl_span cid_text = pl_span(text.p, (size_t)(colon - text.p));
    PL_LS_REQUIRE((pl_span_is(cid_text, "any") || pl_undecimal(&cid, cid_text) == PL_OK) &&
                      pl_undecimal(&port, pl_span(colon + 1, text.n - cid_text.n - 1)) == PL_OK &&
                      cid <= UINT32_MAX && port <= UINT32_MAX,
                  NET_ADDRESS, "write vsock:CID:PORT");
    const struct sockaddr_vm vm = {.svm_family = AF_VSOCK,
                                   .svm_cid = (unsigned)cid,
                                   .svm_port = port ? (unsigned)port : VMADDR_PORT_ANY};
    memcpy(&out->storage, &vm, sizeof(vm));
    out->length = sizeof(vm);
    return PL_OK;
}

pl_err pl_ls_address_parse(struct pl_ls_address *out, const char *text)
{
    struct pl_span rest = pl_span_str(text);
    *out = (struct pl_ls_address){0};
    if (pl_ls_skip(&rest, "vsock:"))
        return parse_vsock(out, rest);
    return pl_net_resolve(&out->storage, &out->length, text);
}

void pl_ls_address_format(char out[static PL_LS_ADDRESS_TEXT], const struct pl_ls_address *address)
{
    char host[48] = "?", port[8] = "?";
    struct sockaddr_vm vm;
    if (address->storage.ss_family == AF_VSOCK) {
        memcpy(&vm, &address->storage, sizeof(vm));
        snprintf(host, sizeof(host), "%u", vm.svm_cid);
        snprintf(out, PL_LS_ADDRESS_TEXT, "vsock:%.10s:%u",
                 vm.svm_cid == VMADDR_CID_ANY ? "any" : host, vm.svm_port);
        return;
    }
    (void)getnameinfo((const struct sockaddr *)&address->storage, address->length, host,
                      sizeof(host), port, sizeof(port), NI_NUMERICHOST | NI_NUMERICSERV);
    snprintf(out, PL_LS_ADDRESS_TEXT, address->storage.ss_family == AF_INET6 ? "[%s]:%s" : "%s:%s",
             host, port);
}

static int new_socket(int family)
{
    return socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
}

pl_err pl_ls_listen(int *fd, struct pl_ls_address *address)
{
    struct sockaddr *name = (struct sockaddr *)&address->storage;
    const int on = 1;
    *fd = new_socket(address->storage.ss_family);
    if (*fd >= 0)
        (void)setsockopt(*fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
    PL_LS_REQUIRE(*fd >= 0 && bind(*fd, name, address->length) == 0 && listen(*fd, BACKLOG) == 0 &&
                      getsockname(*fd, name, &address->length) == 0,
                  LOCKSMITH_LISTEN, "%s", pl_ls_errno(errno));
    return PL_OK;
}

pl_err pl_ls_listen_unix(int *fd, const char *path)
{
    *fd = new_socket(AF_UNIX);
    PL_LS_REQUIRE(*fd >= 0 && pl_unix_bind(*fd, path) == 0 && listen(*fd, BACKLOG) == 0,
                  LOCKSMITH_LISTEN, "%s", pl_ls_errno(errno));
    return PL_OK;
}

static int64_t deadline_after(int timeout_ms)
{
    return timeout_ms < 0 ? INT64_MAX : pl_clock_mono_ms() + timeout_ms;
}

static pl_err wait_for(int fd, short events, int64_t deadline_ms)
{
    for (;;) {
        struct pollfd p = {.fd = fd, .events = events};
        int64_t left = deadline_ms - pl_clock_mono_ms();
        PL_REQUIRE(left > 0, NET_DEADLINE);
        int ready = poll(&p, 1, left > INT32_MAX ? INT32_MAX : (int)left);
        if (ready > 0)
            return PL_OK;
        PL_REQUIRE(ready == 0 || errno == EINTR, NET_SYSTEM);
    }
}

static pl_err outcome_of_connect(int error)
{
    pl_err e = error ? PL_LS_FAIL(NET_CONNECT, "%s", pl_ls_errno(error)) : PL_OK;
    errno = error;
    return e;
}

pl_err pl_ls_connect(int *fd, const struct pl_ls_address *address, int timeout_ms)
{
    int error = 0;
    socklen_t n = sizeof(error);
    *fd = new_socket(address->storage.ss_family);
    if (*fd < 0 || connect(*fd, (const struct sockaddr *)&address->storage, address->length) != 0)
        error = errno;
    if (error == EINPROGRESS) {
        PL_TRY(wait_for(*fd, POLLOUT, deadline_after(timeout_ms)));
        PL_REQUIRE(getsockopt(*fd, SOL_SOCKET, SO_ERROR, &error, &n) == 0, NET_SYSTEM);
    }
    return outcome_of_connect(error);
}

pl_err pl_ls_connect_unix(int *fd, const char *path)
{
    *fd = new_socket(AF_UNIX);
    return outcome_of_connect(*fd >= 0 && pl_unix_connect(*fd, path) == 0 ? 0 : errno);
}

static bool would_block(void) { return errno == EAGAIN || errno == EINTR; }

static pl_err send_frame(int fd, struct pl_span data, int64_t deadline_ms)
{
    struct pl_wr frame PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LS_LENGTH_BYTES + PL_LS_FRAME_MAX);
    PL_TRY(pl_ls_frame_write(&frame, data));
    for (size_t sent = 0; sent < frame.n;) {
        PL_TRY(wait_for(fd, POLLOUT, deadline_ms));
        ssize_t n = send(fd, frame.p + sent, frame.n - sent, MSG_NOSIGNAL);
        if (n < 0 && !would_block())
            break; /* The peer may have sent its reason before it closed the connection. */
        sent += n > 0 ? (size_t)n : 0;
    }
    return PL_OK;
}

pl_err pl_ls_receive(struct pl_wr *received, int fd, size_t missing)
{
    size_t want = missing < READ_BYTES ? missing : READ_BYTES;
    uint8_t *room = pl_wr_take(received, want);
    PL_REQUIRE(room, NO_MEMORY);
    ssize_t n = recv(fd, room, want, 0);
    received->n -= want - (n > 0 ? (size_t)n : 0);
    PL_LS_REQUIRE(n > 0 || (n < 0 && would_block()), SHARD_FRAME,
                  "the connection was closed before a whole frame arrived");
    return PL_OK;
}

pl_err pl_ls_exchange(struct pl_ls_reply *reply, int fd, struct pl_span request, int timeout_ms)
{
    struct pl_wr received PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LS_LENGTH_BYTES + PL_LS_FRAME_MAX);
    struct pl_span data = {0};
    int64_t deadline_ms = deadline_after(timeout_ms);
    PL_TRY(send_frame(fd, request, deadline_ms));
    for (size_t missing = PL_LS_LENGTH_BYTES; missing;) {
        PL_TRY(wait_for(fd, POLLIN, deadline_ms));
        PL_TRY(pl_ls_receive(&received, fd, missing));
        PL_TRY(pl_ls_frame_read(&data, &missing, pl_wr_span(&received), PL_LS_FRAME_MAX));
    }
    PL_TRY(pl_ls_reply_read(reply, data));
    PL_LS_REQUIRE(reply->kind != PL_LS_REJECTED, LOCKSMITH_REJECTED, "%.*s", (int)reply->bytes.n,
                  (const char *)reply->bytes.p);
    return PL_OK;
}

static pl_err await_daemon(int *fd, const char *path, int patience_ms)
{
    int64_t deadline_ms = deadline_after(patience_ms);
    PL_LS_REQUIRE(*path, NET_ADDRESS, "the path of the socket is empty");
    for (;;) {
        pl_err e = pl_ls_connect_unix(fd, path);
        bool starting = errno == ENOENT || errno == ECONNREFUSED || errno == EAGAIN;
        if (e == PL_OK || !starting || pl_clock_mono_ms() >= deadline_ms)
            return PL_LS_EXPLAIN(e, "is pleiad-locksmithd running with this --socket?");
        pl_ls_close(fd);
        (void)poll(NULL, 0, RETRY_MS);
    }
}

pl_err pl_ls_ask(struct pl_ls_reply *reply, const char *path,
                 const struct pl_ls_key_request *request, int timeout_ms)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LS_FRAME_MAX);
    int fd PL_CLEANUP(pl_ls_close) = -1;
    bool hurried = timeout_ms >= 0 && timeout_ms < START_PATIENCE_MS;
    int patience_ms = hurried ? timeout_ms : START_PATIENCE_MS;
    pl_ls_key_request_write(&text, request);
    PL_TRY(pl_wr_end(&text));
    PL_TRY(await_daemon(&fd, path, request->wait ? patience_ms : 0));
    pl_err e = pl_ls_exchange(reply, fd, pl_wr_span(&text), timeout_ms);
    if (request->wait && pl_err_code(e) == PL_E_NET_DEADLINE)
        return PL_LS_EXPLAIN(e, "the enclave is still locked");
    PL_TRY(e);
    PL_LS_REQUIRE(reply->kind == (request->status ? PL_LS_STATUS : PL_LS_KEY), SHARD_MESSAGE,
                  "the reply does not match the request");
    return PL_OK;
}
