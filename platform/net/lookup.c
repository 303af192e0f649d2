#include "platform/net/lookup.h"

#include <netdb.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

struct target {
    char host[256], port[8];
};

enum { ADDRESSES_MAX = 8 };

struct addresses {
    struct sockaddr_storage address[ADDRESSES_MAX];
    unsigned len[ADDRESSES_MAX], n;
};

struct pl_lookup {
    struct target target;
    int wakes; /* eventfd */
    atomic_bool done;
    pl_err why;
    struct addresses found;
    unsigned taken;
    bool numeric;
    atomic_int owners; /* who asked, and the thread: the last frees it */
};

static bool split(struct target *out, const char *address)
{
    const char *colon = strrchr(address, ':');
    bool bracket = address[0] == '[';
    if (!colon || (bracket && (colon == address || colon[-1] != ']')))
        return false;
    const char *from = bracket ? address + 1 : address;
    size_t n = (size_t)(colon - from) - (bracket ? 1 : 0), m = strlen(colon + 1);
    if (n == 0 || n >= sizeof(out->host) || m == 0 || m >= sizeof(out->port))
        return false;
    memcpy(out->host, from, n);
    out->host[n] = '\0';
    memcpy(out->port, colon + 1, m + 1);
    return true;
}

static void free_info(struct addrinfo **a)
{
    if (*a)
        freeaddrinfo(*a);
}

static pl_err ask(struct addresses *out, const struct target *t, int flags)
{
    struct addrinfo *found PL_CLEANUP(free_info) = NULL;
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV | flags};
    PL_REQUIRE(getaddrinfo(t->host, t->port, &hints, &found) == 0, NET_ADDRESS);
    memset(out, 0, sizeof(*out));
    for (const struct addrinfo *a = found; a && out->n < ADDRESSES_MAX; a = a->ai_next) {
        PL_REQUIRE(a->ai_addrlen <= sizeof(*out->address), NET_ADDRESS);
        memcpy(&out->address[out->n], a->ai_addr, a->ai_addrlen);
        out->len[out->n++] = a->ai_addrlen;
    }
    PL_REQUIRE(out->n > 0, NET_ADDRESS);
    return PL_OK;
}

pl_err pl_net_resolve(struct sockaddr_storage *out, unsigned *out_len, const char *address)
{
    struct target t;
    struct addresses found;
    PL_REQUIRE(address && split(&t, address), NET_ADDRESS);
    PL_TRY(ask(&found, &t, 0));
    *out = found.address[0];
    *out_len = found.len[0];
    return PL_OK;
}

/* ---- In a thread ---------------------------------------------------------------------------- */

static void drop(struct pl_lookup *l)
{
    if (atomic_fetch_sub(&l->owners, 1) > 1)
        return;
    close(l->wakes);
    free(l);
}

static void finish(struct pl_lookup *l)
{
    atomic_store(&l->done, true);
    (void)eventfd_write(l->wakes, 1);
}

static void *run(void *arg)
{
    struct pl_lookup *l = arg;
    l->why = ask(&l->found, &l->target, 0);
    finish(l);
    drop(l);
    return NULL;
}

/* No signal of the program's is for this thread. */
static bool launch(struct pl_lookup *l)
{
    pthread_t thread;
    sigset_t all, was;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &was);
    bool good = pthread_create(&thread, NULL, run, l) == 0;
    pthread_sigmask(SIG_SETMASK, &was, NULL);
    return good && pthread_detach(thread) == 0;
}

pl_err pl_lookup_new(struct pl_lookup **out, const char *address)
{
    *out = NULL;
    struct pl_lookup *l = calloc(1, sizeof(*l));
    PL_REQUIRE(l, NO_MEMORY);
    bool good = address && split(&l->target, address);
    l->wakes = good ? eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK) : -1;
    if (l->wakes < 0) {
        free(l);
        return good ? PL_FAIL(NET_SYSTEM) : PL_FAIL(NET_ADDRESS);
    }
    l->why = ask(&l->found, &l->target, AI_NUMERICHOST);
    l->numeric = l->why == PL_OK;
    l->owners = l->why == PL_OK ? 1 : 2;
    if (l->why == PL_OK) {
        finish(l);
    } else if (!launch(l)) {
        l->owners = 1;
        drop(l);
        return PL_FAIL(NET_SYSTEM);
    }
    *out = l;
    return PL_OK;
}

int pl_lookup_fd(const struct pl_lookup *l) { return l->wakes; }
bool pl_lookup_done(const struct pl_lookup *l) { return atomic_load(&l->done); }

const char *pl_lookup_name(const struct pl_lookup *l) { return l->numeric ? NULL : l->target.host; }

pl_err pl_lookup_take(struct pl_lookup *l, struct sockaddr_storage *out, unsigned *out_len)
{
    PL_ASSERT(pl_lookup_done(l));
    PL_TRY(l->why);
    PL_REQUIRE(l->taken < l->found.n, NET_CONNECT);
    *out = l->found.address[l->taken];
    *out_len = l->found.len[l->taken++];
    return PL_OK;
}

void pl_lookup_free(struct pl_lookup *l)
{
    if (l)
        drop(l);
}
