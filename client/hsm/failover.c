#include "client/hsm/failover.h"
#include "client/hsm/silence.h"

#include <stdlib.h>
#include <string.h>

struct pl_channel *pl_channel_of(struct pl_channels *all, const struct pl_exchange *x, size_t i)
{
    const struct pl_place *place = &x->replica[i].place;
    const bool two_keys = all->app->own_key && all->app->owner;
    const enum pl_connect_as as = x->as == PL_AS_OWNER && !two_keys ? PL_AS_CALLER : x->as;
    struct pl_channel *ch = all->first;
    while (ch && (ch->as != as || memcmp(ch->place.vault_id, place->vault_id, PL_ID_BYTES) != 0 ||
                  strcmp(ch->place.endpoint, place->endpoint) != 0))
        ch = ch->next;
    struct pl_silence *silence = ch ? NULL : pl_silence_of(all->hsm, place);
    if (silence && (ch = calloc(1, sizeof(*ch)))) {
        *ch = (struct pl_channel){
            .next = all->first, .all = all, .place = *place, .as = as, .silence = silence};
        all->first = ch;
    }
    return ch;
}

size_t pl_failover_next(struct pl_channels *all, const struct pl_exchange *x, bool up)
{
    for (size_t n = 0; n < 2 * x->replicas; n++) {
        const size_t i = n < x->replicas ? n : n - x->replicas;
        const bool last = x->replica[i].successor || x->avoid >> i & 1;
        if (x->failed >> i & 1 || last != (n >= x->replicas))
            continue;
        struct pl_channel *ch = up ? pl_channel_of(all, x, i) : NULL;
        if (!ch || !ch->down)
            return i;
        ch->probe = true;
    }
    return x->replicas;
}

/* When every replica is down, none is avoided for longer than the shortest back-off. */
bool pl_failover_has_alternative(struct pl_channels *all, const struct pl_exchange *x)
{
    if (x->replicas == 1)
        return false;
    if (pl_failover_next(all, x, true) < x->replicas)
        return true;
    for (size_t i = 0; i < x->replicas; i++) {
        struct pl_channel *ch = pl_channel_of(all, x, i);
        if (ch && ch->backoff_until_ms > ch->failed_ms + PL_BACKOFF_MS)
            ch->backoff_until_ms = ch->failed_ms + PL_BACKOFF_MS;
    }
    return false;
}
