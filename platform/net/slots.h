/* A limit on a listener's TCP connections that callers without credentials cannot exhaust.
 *
 * A connection is anonymous unless its latest request was authenticated. When all slots are taken,
 * a new connection displaces the oldest anonymous one of the address (IPv4, or IPv6 /64) that has
 * the most of them. A caller that floods the listener thus displaces its own connections, and not
 * those of another address that are still in their handshake.
 *
 * Any thread may call these functions. */
#ifndef PL_PLATFORM_NET_SLOTS_H
#define PL_PLATFORM_NET_SLOTS_H

#include <pthread.h>
#include <stddef.h>

struct pl_slot;

/* Initialise it with PL_SLOTS(). The members are private. */
struct pl_slots {
    pthread_mutex_t lock;
    size_t available;
    struct pl_slot *anonymous; /* the newest first */
};
#define PL_SLOTS(capacity)                                                                         \
    {                                                                                              \
        .lock = PTHREAD_MUTEX_INITIALIZER, .available = (capacity)                                 \
    }

/* Gives a connected socket a slot, and shuts down the socket that it displaces. Returns NULL if all
 * connections are authenticated, or without memory; the caller must then end the connection. */
struct pl_slot *pl_slot_take(struct pl_slots *slots, int fd);
/* Records whether the connection's present request has valid credentials. NULL is allowed. */
void pl_slot_set_authenticated(struct pl_slot *slot, bool authenticated);
/* Frees a slot, even a displaced one. Call it before the socket is closed. NULL is allowed. */
void pl_slot_release(struct pl_slot *slot);

#endif
