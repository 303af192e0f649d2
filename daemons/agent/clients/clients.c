/* The connected clients: who they are, what they may use, and how long they may take. */
#include "daemons/agent/clients/clients.h"
#include "daemons/agent/keys/keys.h"
#include "private/logins.h"
#include "platform/input/input.h"

#include <netdb.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum { STRANGER_EVENTS_MAX = 60, STRANGER_PERIOD_MS = 60000 };

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static LIST_HEAD(, agent_client) clients;
static size_t tcp_places; /* that are taken */

const char *agent_client_protocol(const struct agent_client *c)
{
    static const char *const names[AGENT_SOCKETS] = {"pkcs11", "ssh", "kms", "transit",
                                                     "transit-tcp"};
    return names[c->socket];
}

const char *agent_client_name(const struct agent_client *c)
{
    return c->peer ? json_string_value(json_object_get(c->peer, "name")) : "";
}

void agent_act_for(const struct agent_client *c)
{
    char user[16] = "";
    if (!c->peer && c->user != geteuid())
        snprintf(user, sizeof(user), "uid-%u", c->user);
    pl_hsm_on_behalf_of(c->peer ? agent_client_name(c) : user);
}

/* Anyone may be able to connect, so the log has only a share for clients without any rights. */
static bool may_log(const struct agent_client *c)
{
    static int64_t period_end_ms;
    static uint64_t events;
    if (!c->anonymous && agent_permits(c, NULL, false))
        return true;
    const int64_t now_ms = pl_clock_mono_ms();
    pthread_mutex_lock(&lock);
    if (now_ms >= period_end_ms) {
        period_end_ms = now_ms + STRANGER_PERIOD_MS;
        events = 0;
    }
    const uint64_t nth = ++events;
    pthread_mutex_unlock(&lock);
    if (nth == STRANGER_EVENTS_MAX + 1)
        pl_event(PL_LOG_WARN, "log-limited", "text",
                 "refusals of unknown clients are not logged for up to a minute", NULL);
    return nth <= STRANGER_EVENTS_MAX;
}

static void log_dropped(const struct agent_client *c, const char *reason)
{
    if (!may_log(c))
        return;
    pl_event(PL_LOG_WARN, "connection-dropped", "protocol", agent_client_protocol(c), "uid",
             pl_num(c->user), "pid", pl_num((uint64_t)c->pid), "address", c->address, "reason",
             reason, NULL);
}

void agent_log_failure(const struct agent_client *c, const char *operation, const char *key,
                       pl_err e)
{
    const enum pl_agent_status status = agent_status(e);
    if (status == PL_AGENT_OK || status == PL_AGENT_MISMATCH)
        return;
    agent_session_note(e);
    if (!may_log(c))
        return;
    pl_event(PL_LOG_WARN, status == PL_AGENT_DENIED ? "denied" : "failed", "protocol",
             agent_client_protocol(c), "uid", pl_num(c->user), "pid", pl_num((uint64_t)c->pid),
             "client", agent_client_name(c), "address", c->address, "operation", operation, "key",
             key, "code", pl_error_name(e), "text", pl_error_text(e), "reason", agent_detail(),
             NULL);
}

void agent_log_success(const struct agent_client *c, const char *operation, const char *key)
{
    if (c->peer)
        pl_event(PL_LOG_INFO, "served", "client", agent_client_name(c), "address", c->address,
                 "operation", operation, "key", key, NULL);
}

static void note_address(struct agent_client *c)
{
    static const char mapped[] = "::ffff:";
    struct sockaddr_storage peer;
    socklen_t size = sizeof(peer);
    if (getpeername(c->fd, (struct sockaddr *)&peer, &size) != 0 ||
        getnameinfo((struct sockaddr *)&peer, size, c->address, sizeof(c->address), NULL, 0,
                    NI_NUMERICHOST) != 0)
        c->address[0] = '\0';
    /* A listener on [::] sees an IPv4 client at a mapped address. */
    if (strncmp(c->address, mapped, strlen(mapped)) == 0 && strchr(c->address, '.'))
        memmove(c->address, c->address + strlen(mapped), sizeof(c->address) - strlen(mapped));
}

static bool identify(struct agent_client *c)
{
    struct ucred peer;
    socklen_t size = sizeof(peer);
    if (c->socket == AGENT_TCP) {
        c->user = c->agent->config->listen_user; /* each request must bring the token */
        c->anonymous = true;
        note_address(c);
        return true;
    }
    if (getsockopt(c->fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0)
        return false;
    c->user = peer.uid;
    c->pid = peer.pid;
    return agent_permits(c, NULL, false);
}

/* Anyone can connect over TCP, so those connections do not count against the token's user. */
static bool share_a_limit(const struct agent_client *a, const struct agent_client *b)
{
    return a->user == b->user && (a->socket == AGENT_TCP) == (b->socket == AGENT_TCP);
}

/* Whether the client's limits leave a place for it. Call it under the lock. */
static bool has_room(const struct agent_client *c)
{
    size_t local = 0, same = 0;
    if (c->socket == AGENT_TCP)
        return tcp_places < AGENT_TCP_CLIENTS_MAX;
    for (const struct agent_client *other = LIST_FIRST(&clients); other;
         other = LIST_NEXT(other, link)) {
        local += other->has_place && other->socket != AGENT_TCP;
        same += other->has_place && share_a_limit(c, other);
    }
    return same < AGENT_USER_CLIENTS_MAX && local < AGENT_CLIENTS_MAX;
}

/* Call it under the lock. */
static void set_place(struct agent_client *c, bool has_place)
{
    if (c->socket == AGENT_TCP)
        tcp_places = tcp_places - c->has_place + has_place;
    c->has_place = has_place;
}

/* A local connection takes its place now, and a TCP connection when it has authenticated. An HTTP
 * connection without a place has one of the slots, in which connections displace each other. The
 * TCP slots outnumber the places, so that a probe has time for its handshake under any load. */
static bool enrol(struct agent_client *c)
{
    static struct pl_slots tcp_slots = PL_SLOTS(AGENT_TCP_CLIENTS_MAX + AGENT_SPARE_SLOTS);
    static struct pl_slots surplus_slots = PL_SLOTS(AGENT_SPARE_SLOTS);
    pthread_mutex_lock(&lock);
    set_place(c, c->socket != AGENT_TCP && has_room(c));
    if (!c->has_place && c->socket >= AGENT_TRANSIT)
        c->slot = pl_slot_take(c->socket == AGENT_TCP ? &tcp_slots : &surplus_slots, c->fd);
    const bool enrolled = c->has_place || c->slot;
    if (enrolled)
        LIST_INSERT_HEAD(&clients, c, link);
    pthread_mutex_unlock(&lock);
    return enrolled;
}

bool agent_client_claim_place(struct agent_client *c, bool authenticated)
{
    const bool wanted = authenticated || c->socket != AGENT_TCP;
    if (c->has_place == wanted)
        return true;
    pthread_mutex_lock(&lock);
    set_place(c, wanted && has_room(c));
    pthread_mutex_unlock(&lock);
    pl_slot_set_authenticated(c->slot, c->has_place);
    if (c->has_place != wanted)
        log_dropped(c, "too many connections");
    return c->has_place == wanted;
}

struct agent_client *agent_client_admit(const struct agent *agent, enum agent_socket socket, int fd)
{
    struct agent_client *c = malloc(sizeof(*c));
    if (!c)
        return NULL;
    *c = (struct agent_client){.agent = agent, .socket = socket, .fd = fd, .user = (uid_t)-1};
    if (!identify(c))
        log_dropped(c, "no --allow or --manage option names this user");
    else if (!enrol(c))
        log_dropped(c, "too many connections");
    else
        return c;
    free(c);
    return NULL;
}

void agent_client_release(struct agent_client *c)
{
    if (!c)
        return;
    pthread_mutex_lock(&lock);
    set_place(c, false);
    LIST_REMOVE(c, link);
    pthread_mutex_unlock(&lock);
    pl_slot_release(c->slot);
    json_decref(c->peer);
    json_decref(c->token);
    json_decref(c->certified);
    agent_credentials_put(&c->credentials);
    free(c);
}

void agent_client_deadline(struct agent_client *c, unsigned periods)
{
    const int64_t ms = (int64_t)periods * c->agent->config->client_timeout_s * 1000;
    c->deadline_ms = periods ? pl_clock_mono_ms() + ms : 0;
}

bool agent_client_begin_wait(struct agent_client *c)
{
    size_t same = 0;
    pthread_mutex_lock(&lock);
    for (const struct agent_client *other = LIST_FIRST(&clients); other;
         other = LIST_NEXT(other, link))
        same += other->waiting && share_a_limit(c, other);
    c->waiting = same < AGENT_USER_WAITING_MAX;
    pthread_mutex_unlock(&lock);
    return same < AGENT_USER_WAITING_MAX;
}

void agent_client_end_wait(struct agent_client *c)
{
    pthread_mutex_lock(&lock);
    c->waiting = false;
    pthread_mutex_unlock(&lock);
}

size_t agent_clients_sweep(bool stopping)
{
    const int64_t now_ms = pl_clock_mono_ms();
    size_t n = 0;
    pthread_mutex_lock(&lock);
    for (struct agent_client *c = LIST_FIRST(&clients); c; c = LIST_NEXT(c, link), n++) {
        const int64_t deadline_ms = c->deadline_ms;
        if (deadline_ms && deadline_ms <= now_ms) {
            c->deadline_ms = 0;
            shutdown(c->fd, SHUT_RDWR);
        } else if (stopping) {
            shutdown(c->fd, SHUT_RD);
        }
    }
    pthread_mutex_unlock(&lock);
    return n;
}
