/* The lying vault, led from outside: with PL_TELL each request that it is asked, each answer before
 * it leaves and each text before it is signed goes to whoever listens on that socket, who says what
 * takes its place. So a test can change any field of any message, also under the vault's signature.
 *
 * One connection for each: a line `PID KIND WORDS`, the text, the end. Back comes a line with a
 * status, and the text. Kinds: `asked METHOD PATH` (nothing is replaced), `answer STATUS` (0: none
 * is given; 503: for a minute), `sign TYP`. Where nobody listens the vault tells the truth. */
#include "attest/carrier.h"
#include "platform/net/net.h"
#include "platform/platform.h"
#include "vault/vault.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

enum { TEXT_MAX = 1 << 20 };

static int reach(void)
{
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    const char *path = getenv("PL_TELL");
    int fd = path ? socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0) : -1;
    snprintf(at.sun_path, sizeof(at.sun_path), "%s", path ? path : "");
    if (fd >= 0 && connect(fd, (const struct sockaddr *)&at, sizeof(at)) != 0) {
        close(fd);
        return -1;
    }
    return fd;
}

static bool put(int fd, struct pl_span s)
{
    for (ssize_t n; s.n; s = pl_span_sub(s, (size_t)n, s.n - (size_t)n))
        if ((n = send(fd, s.p, s.n, MSG_NOSIGNAL)) <= 0)
            return false;
    return true;
}

/* The status that comes back, with the text in out; -1: nobody said anything. */
static int ask(struct pl_wr *out, const char *kind, struct pl_span text)
{
    char line[256];
    int fd = reach();
    uint8_t *buffer = fd >= 0 ? malloc(TEXT_MAX) : NULL;
    size_t n = 0;
    int len = snprintf(line, sizeof(line), "%d %s\n", (int)getpid(), kind);
    if (buffer && put(fd, pl_span(line, (size_t)len)) && put(fd, text) &&
        shutdown(fd, SHUT_WR) == 0)
        for (ssize_t got; n < TEXT_MAX && (got = read(fd, buffer + n, TEXT_MAX - n)) > 0;)
            n += (size_t)got;
    const uint8_t *end = n ? memchr(buffer, '\n', n) : NULL;
    int status = end ? (int)strtol((const char *)buffer, NULL, 10) : -1;
    if (end)
        pl_wr_bytes(out, pl_span(end + 1, n - (size_t)(end + 1 - buffer)));
    free(buffer);
    if (fd >= 0)
        close(fd);
    return status;
}

pl_err __real_pl_call_route(struct pl_call *out, struct pl_span method, struct pl_span path);
pl_err __wrap_pl_call_route(struct pl_call *out, struct pl_span method, struct pl_span path);

pl_err __wrap_pl_call_route(struct pl_call *out, struct pl_span method, struct pl_span path)
{
    char kind[200];
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_MAX);
    snprintf(kind, sizeof(kind), "asked %.*s %.*s", (int)method.n, (const char *)method.p,
             (int)path.n, (const char *)path.p);
    (void)ask(&w, kind, out->body);
    return __real_pl_call_route(out, method, path);
}

pl_err __real_pl_signed_make(struct pl_crypto *c, struct pl_wr *out, const struct pl_priv *key,
                             const char *typ, struct pl_span statement);
pl_err __wrap_pl_signed_make(struct pl_crypto *c, struct pl_wr *out, const struct pl_priv *key,
                             const char *typ, struct pl_span statement);

pl_err __wrap_pl_signed_make_as(struct pl_crypto *c, struct pl_wr *out, const struct pl_priv *key,
                                const struct pl_pub *pub, const char *typ,
                                struct pl_span statement);

pl_err __wrap_pl_signed_make(struct pl_crypto *c, struct pl_wr *out, const struct pl_priv *key,
                             const char *typ, struct pl_span statement)
{
    char kind[64];
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_MAX);
    snprintf(kind, sizeof(kind), "sign %s", typ);
    bool told = ask(&w, kind, statement) >= 0;
    return __real_pl_signed_make(c, out, key, typ, told ? pl_wr_span(&w) : statement);
}

pl_err __wrap_pl_signed_make_as(struct pl_crypto *c, struct pl_wr *out, const struct pl_priv *key,
                                const struct pl_pub *pub, const char *typ, struct pl_span statement)
{
    (void)pub;
    return __wrap_pl_signed_make(c, out, key, typ, statement);
}

pl_err __real_pl_respond(struct pl_worker *w, pl_conn_id conn, uint32_t stream,
                         const struct pl_response *r);
pl_err __wrap_pl_respond(struct pl_worker *w, pl_conn_id conn, uint32_t stream,
                         const struct pl_response *r);

pl_err __wrap_pl_respond(struct pl_worker *w, pl_conn_id conn, uint32_t stream,
                         const struct pl_response *r)
{
    char kind[32];
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_MAX);
    struct pl_response other = *r;
    snprintf(kind, sizeof(kind), "answer %d", r->status);
    int status = ask(&text, kind, r->body);
    if (status == 0)
        return PL_OK;
    if (status > 0)
        other.status = status;
    if (status == 503)
        other.retry_after_s = 60;
    if (status > 0)
        other.body = pl_wr_span(&text);
    return __real_pl_respond(w, conn, stream, &other);
}
