#include "platform/net/slots.h"
#include "platform/net/peers.h"

#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

enum state { ANONYMOUS, AUTHENTICATED, DISPLACED };

struct pl_slot {
    struct pl_slots *slots;
    int fd;
    uint8_t address[16];
    enum state state;
    /* Only while it is anonymous: */
    struct pl_slot *older;
    size_t siblings; /* the other anonymous connections of its address */
};

static bool same_address(const struct pl_slot *a, const struct pl_slot *b)
{
    return memcmp(a->address, b->address, sizeof(a->address)) == 0;
}

static void add_anonymous(struct pl_slot *slot)
{
    slot->state = ANONYMOUS;
    slot->siblings = 0;
    slot->older = slot->slots->anonymous;
    slot->slots->anonymous = slot;
    for (struct pl_slot *other = slot->older; other; other = other->older)
        if (same_address(slot, other))
            slot->siblings = ++other->siblings;
}

static void remove_anonymous(struct pl_slot *slot, enum state next)
{
    slot->state = next;
    for (struct pl_slot **link = &slot->slots->anonymous; *link;)
        if (*link == slot) {
            *link = slot->older;
        } else {
            (*link)->siblings -= same_address(slot, *link);
            link = &(*link)->older;
        }
}

static void displace_one(struct pl_slots *slots)
{
    struct pl_slot *chosen = slots->anonymous;
    for (struct pl_slot *other = chosen; other; other = other->older)
        if (other->siblings >= chosen->siblings)
            chosen = other;
    remove_anonymous(chosen, DISPLACED);
    (void)shutdown(chosen->fd, SHUT_RDWR);
    slots->available++;
}

struct pl_slot *pl_slot_take(struct pl_slots *slots, int fd)
{
    struct sockaddr_storage peer = {0};
    if (getpeername(fd, (struct sockaddr *)&peer, &(socklen_t){sizeof(peer)}) != 0)
        return NULL;
    pthread_mutex_lock(&slots->lock);
    if (slots->available == 0 && slots->anonymous)
        displace_one(slots);
    struct pl_slot *slot = slots->available ? malloc(sizeof(*slot)) : NULL;
    if (slot) {
        *slot = (struct pl_slot){.slots = slots, .fd = fd};
        pl_net_peer_key(slot->address, &peer);
        add_anonymous(slot);
        slots->available--;
    }
    pthread_mutex_unlock(&slots->lock);
    return slot;
}

void pl_slot_set_authenticated(struct pl_slot *slot, bool authenticated)
{
    if (!slot)
        return;
    pthread_mutex_lock(&slot->slots->lock);
    if (authenticated && slot->state == ANONYMOUS)
        remove_anonymous(slot, AUTHENTICATED);
    else if (!authenticated && slot->state == AUTHENTICATED)
        add_anonymous(slot);
    pthread_mutex_unlock(&slot->slots->lock);
}

void pl_slot_release(struct pl_slot *slot)
{
    if (!slot)
        return;
    pthread_mutex_lock(&slot->slots->lock);
    slot->slots->available += slot->state != DISPLACED;
    if (slot->state == ANONYMOUS)
        remove_anonymous(slot, DISPLACED);
    pthread_mutex_unlock(&slot->slots->lock);
    free(slot);
}
