/* Connections, their deadlines and their limits. Every connection ends with a reply. */
#include "integrations/locksmith/locksmithd/locksmithd.h"

#include <errno.h>
#include <linux/vm_sockets.h>
#include <netinet/in.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

enum {
    POOL = PL_LIMIT_SHARD_CONNECTIONS, /* for each of the two listeners */
    SLOTS = 2 * POOL,
    REMOTE_SOURCE_MAX = 16,
    LOCAL_SOURCE_MAX = 64,
    FIRST_FRAME_MAX = 4096,
    EVIDENCE_BURST = 64,
    EVIDENCE_INTERVAL_MS = 1000 / PL_LIMIT_SHARD_EVIDENCE_RATE,
    RATE_SOURCES = 1024,
    CLOSING_MS = 10000,
    TICK_MS = 60000,
};

enum phase { FREE = 0, FIRST_FRAME, SHARD, AWAITING_UNLOCK, CLOSING };

/* An IPv4 address, an IPv6 /64, a vsock CID or a user id. */
struct source {
    uint64_t family, id;
};

struct connection {
    enum phase phase;
    int fd;
    struct source source;
    char peer[PL_LS_ADDRESS_TEXT];
    uint64_t serial;
    int64_t deadline_ms;
    struct pl_wr in, out;
    size_t missing, sent;
    uint8_t secret[32];
    struct pl_ls_key_request request;
};

/* Kept in locked memory. */
struct server {
    struct locksmith *locksmith;
    uint64_t accepted;
    struct connection connection[SLOTS]; /* holders, then local programs */
    struct allowance {
        struct source source;
        int64_t full_ms; /* when the whole burst is available again */
    } allowance[RATE_SOURCES];
};

static bool same_source(struct source a, struct source b)
{
    return a.family == b.family && a.id == b.id;
}

static void release(struct connection *c)
{
    close(c->fd);
    pl_wr_free(&c->in);
    pl_wr_free(&c->out);
    pl_wipe(c, sizeof(*c));
}

/* After the last reply the connection stays open until the peer closes it: closing a socket with
 * unread input resets it, which can discard the reply. */
static void flush(struct connection *c)
{
    ssize_t n = send(c->fd, c->out.p + c->sent, c->out.n - c->sent, MSG_NOSIGNAL);
    if (n < 0 && errno != EAGAIN && errno != EINTR) {
        release(c);
        return;
    }
    c->sent += n > 0 ? (size_t)n : 0;
    if (c->sent < c->out.n)
        return;
    pl_wr_free(&c->out);
    c->out = pl_wr_heap(2 * (size_t)PL_LS_FRAME_MAX);
    c->sent = 0;
    if (c->phase == CLOSING)
        (void)shutdown(c->fd, SHUT_WR);
}

static void enter(struct connection *c, enum phase phase)
{
    static const int64_t life_ms[] = {[FIRST_FRAME] = 1000LL * PL_LIMIT_SHARD_HELLO_S,
                                      [SHARD] = 1000LL * PL_LIMIT_SHARD_SESSION_S,
                                      [AWAITING_UNLOCK] = INT64_MAX / 2,
                                      [CLOSING] = CLOSING_MS};
    c->phase = phase;
    c->deadline_ms = pl_clock_mono_ms() + life_ms[phase];
    pl_wr_free(&c->in);
    c->in = pl_wr_heap(PL_LS_LENGTH_BYTES + PL_LS_FRAME_MAX);
    c->missing = PL_LS_LENGTH_BYTES;
    if (phase == CLOSING)
        pl_wipe(c->secret, sizeof(c->secret));
}

static pl_err queue(struct connection *c, const struct pl_ls_reply *reply)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LS_FRAME_MAX);
    pl_ls_reply_write(&text, reply);
    PL_LS_REQUIRE(!text.bad, LOCKSMITH_LIMIT, "the reply does not fit into a frame");
    PL_TRY(pl_ls_frame_write(&c->out, pl_wr_span(&text)));
    enter(c, reply->kind == PL_LS_ATTESTATION ? SHARD : CLOSING);
    flush(c);
    return PL_OK;
}

static void reject(struct connection *c, pl_err reason)
{
    struct pl_ls_reply reply PL_CLEANUP(pl_ls_reply_free) = {.kind = PL_LS_REJECTED,
                                                             .bytes = pl_wr_heap(FIRST_FRAME_MAX)};
    pl_wr_str(&reply.bytes, pl_ls_message(reason));
    pl_failure_clear();
    if (queue(c, &reply) != PL_OK)
        release(c);
}

static pl_err spend_evidence(struct server *s, struct source source)
{
    struct allowance *a = &s->allowance[0];
    int64_t now_ms = pl_clock_mono_ms();
    for (size_t i = 1; i < RATE_SOURCES && !same_source(a->source, source); i++)
        if (same_source(s->allowance[i].source, source) || s->allowance[i].full_ms < a->full_ms)
            a = &s->allowance[i];
    if (!same_source(a->source, source) || a->full_ms < now_ms)
        *a = (struct allowance){source, now_ms};
    PL_LS_REQUIRE(a->full_ms - now_ms < (int64_t)EVIDENCE_BURST * EVIDENCE_INTERVAL_MS,
                  LOCKSMITH_LIMIT, "too many attestations for this address; try again shortly");
    a->full_ms += EVIDENCE_INTERVAL_MS;
    return PL_OK;
}

static pl_err answer_local(struct server *s, struct connection *c)
{
    struct pl_ls_reply reply PL_CLEANUP(pl_ls_reply_free) = {0};
    PL_TRY(keys_answer(&reply, s->locksmith, (uid_t)c->source.id, &c->request));
    if (reply.kind)
        return queue(c, &reply);
    enter(c, AWAITING_UNLOCK);
    return PL_OK;
}

static pl_err answer(struct server *s, struct connection *c, struct pl_span message)
{
    struct pl_ls_reply reply PL_CLEANUP(pl_ls_reply_free) = {0};
    if (c->source.family == AF_UNIX) {
        PL_TRY(pl_ls_key_request_read(&c->request, message));
        return answer_local(s, c);
    }
    if (c->phase == FIRST_FRAME) {
        PL_TRY(spend_evidence(s, c->source));
        PL_TRY(session_hello(&reply, s->locksmith, c->secret, message));
    } else {
        PL_TRY(session_shard(&reply, s->locksmith, c->secret, message, c->peer));
    }
    return queue(c, &reply);
}

/* Reads what has arrived of the next frame, and answers it once it is complete. */
static pl_err receive(struct server *s, struct connection *c)
{
    struct pl_span message = {0};
    size_t max = c->phase == SHARD ? PL_LS_FRAME_MAX : FIRST_FRAME_MAX, before;
    do {
        before = c->in.n;
        PL_TRY(pl_ls_receive(&c->in, c->fd, c->missing));
        PL_TRY(pl_ls_frame_read(&message, &c->missing, pl_wr_span(&c->in), max));
    } while (c->missing && c->in.n > before);
    return c->missing ? PL_OK : answer(s, c, message);
}

static void discard_input(struct connection *c)
{
    uint8_t discarded[16 * 1024];
    ssize_t n = recv(c->fd, discarded, sizeof(discarded), 0);
    if (n == 0 || (n < 0 && errno != EAGAIN && errno != EINTR))
        release(c);
}

static void on_ready(struct server *s, struct connection *c)
{
    pl_err e = PL_OK;
    pl_failure_clear();
    if (c->out.n)
        flush(c);
    else if (c->phase == CLOSING || c->phase == AWAITING_UNLOCK)
        discard_input(c);
    else
        e = receive(s, c);
    if (e != PL_OK)
        reject(c, e);
}

/* A connection in the middle of a request is the last to be evicted. */
static bool evict_before(const struct connection *a, const struct connection *b)
{
    static const int order[] = {
        [CLOSING] = 0, [FIRST_FRAME] = 1, [SHARD] = 2, [AWAITING_UNLOCK] = 2};
    if (!b)
        return true;
    return order[a->phase] != order[b->phase] ? order[a->phase] < order[b->phase]
                                              : a->serial < b->serial;
}

/* A newcomer is never turned away, because behind a vsock proxy all holders share one source. */
static struct connection *make_room(struct server *s, struct source source)
{
    bool local = source.family == AF_UNIX;
    struct connection *pool = &s->connection[local ? POOL : 0];
    struct connection *unused = NULL, *any = NULL, *own = NULL;
    size_t from_source = 0;
    for (struct connection *c = pool; c < pool + POOL; c++) {
        bool same = c->phase != FREE && same_source(c->source, source);
        from_source += same;
        if (c->phase == FREE)
            unused = c;
        else if (evict_before(c, any))
            any = c;
        if (same && evict_before(c, own))
            own = c;
    }
    bool crowded = from_source >= (local ? LOCAL_SOURCE_MAX : REMOTE_SOURCE_MAX);
    if (unused && !crowded)
        return unused;
    struct connection *victim = crowded ? own : any;
    PL_ASSERT(victim);
    if (victim->phase != CLOSING)
        reject(victim, PL_LS_FAIL(LOCKSMITH_LIMIT, "too many connections"));
    if (victim->phase != FREE)
        release(victim);
    return victim;
}

static bool identify(struct source *out, int fd, const struct pl_ls_address *address)
{
    union {
        struct sockaddr_storage any;
        struct sockaddr_in v4;
        struct sockaddr_in6 v6;
        struct sockaddr_vm vm;
    } a = {address->storage};
    struct ucred credentials;
    socklen_t n = sizeof(credentials);
    *out = (struct source){.family = a.any.ss_family};
    if (a.any.ss_family == AF_UNIX) {
        if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &credentials, &n) != 0)
            return false;
        out->id = credentials.uid;
    } else if (a.any.ss_family == AF_INET6 && IN6_IS_ADDR_V4MAPPED(&a.v6.sin6_addr)) {
        *out = (struct source){AF_INET, a.v6.sin6_addr.s6_addr32[3]};
    } else if (a.any.ss_family == AF_INET6) {
        memcpy(&out->id, &a.v6.sin6_addr, sizeof(out->id));
    } else {
        out->id = a.any.ss_family == AF_VSOCK ? a.vm.svm_cid : a.v4.sin_addr.s_addr;
    }
    return true;
}

static void accept_one(struct server *s, int listener)
{
    struct pl_ls_address address = {.length = sizeof(address.storage)};
    struct source source;
    int fd = accept4(listener, (struct sockaddr *)&address.storage, &address.length,
                     SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (fd < 0 || !identify(&source, fd, &address)) {
        pl_ls_close(&fd);
        return;
    }
    struct connection *c = make_room(s, source);
    c->fd = fd;
    c->source = source;
    c->serial = s->accepted++;
    c->out = pl_wr_heap(2 * (size_t)PL_LS_FRAME_MAX);
    if (source.family != AF_UNIX)
        pl_ls_address_format(c->peer, &address);
    enter(c, FIRST_FRAME);
}

/* `now_ms` is when poll returned, so time spent on other connections does not count. */
static void upkeep(struct server *s, struct connection *c, int64_t now_ms)
{
    pl_err e = PL_OK;
    if (c->phase == AWAITING_UNLOCK && s->locksmith->unlocked)
        e = answer_local(s, c);
    else if (c->phase == CLOSING && now_ms >= c->deadline_ms)
        release(c);
    else if (c->phase != FREE && now_ms >= c->deadline_ms)
        e = PL_LS_FAIL(LOCKSMITH_LIMIT, "no complete frame arrived within %d seconds",
                       c->phase == SHARD ? PL_LIMIT_SHARD_SESSION_S : PL_LIMIT_SHARD_HELLO_S);
    if (e != PL_OK)
        reject(c, e);
}

/* Returns the timeout for poll. */
static int prepare(struct pollfd *polls, const struct server *s)
{
    int64_t now_ms = pl_clock_mono_ms(), next_ms = now_ms + TICK_MS;
    for (size_t i = 0; i < SLOTS; i++) {
        const struct connection *c = &s->connection[i];
        polls[i] = (struct pollfd){c->phase == FREE ? -1 : c->fd, c->out.n ? POLLOUT : POLLIN, 0};
        if (c->phase != FREE && c->deadline_ms < next_ms)
            next_ms = c->deadline_ms;
    }
    return next_ms > now_ms ? (int)(next_ms - now_ms) : 0;
}

/* Sets *stop when a signal ends the daemon. */
static pl_err turn(bool *stop, struct server *s, const struct listeners *fds)
{
    enum { SIGNALS = SLOTS + 3 };
    struct pollfd polls[SIGNALS + 1] = {[SLOTS] = {fds->shards, POLLIN, 0},
                                        [SLOTS + 1] = {fds->more_shards, POLLIN, 0},
                                        [SLOTS + 2] = {fds->keys, POLLIN, 0},
                                        [SIGNALS] = {fds->signals, POLLIN, 0}};
    PL_REQUIRE(poll(polls, SIGNALS + 1, prepare(polls, s)) >= 0 || errno == EINTR, NET_SYSTEM);
    int64_t now_ms = pl_clock_mono_ms();
    for (size_t i = 0; i < SLOTS; i++)
        if (polls[i].revents)
            on_ready(s, &s->connection[i]);
    for (size_t i = 0; i < SLOTS; i++)
        upkeep(s, &s->connection[i], now_ms);
    for (size_t i = SLOTS; i < SIGNALS; i++)
        if (polls[i].revents)
            accept_one(s, polls[i].fd);
    session_expire(s->locksmith);
    *stop = polls[SIGNALS].revents && pl_daemon_ends(fds->signals);
    return PL_OK;
}

pl_err server_run(struct locksmith *l, const struct listeners *fds)
{
    struct pl_locked locked PL_CLEANUP(pl_locked_unmap) = {0};
    PL_TRY(pl_locked_map(&locked, sizeof(struct server)));
    struct server *s = (struct server *)(void *)locked.base;
    pl_err e = PL_OK;
    s->locksmith = l;
    for (bool stop = false; e == PL_OK && !stop;)
        e = turn(&stop, s, fds);
    for (size_t i = 0; i < SLOTS; i++)
        if (s->connection[i].phase != FREE)
            release(&s->connection[i]);
    return e;
}
