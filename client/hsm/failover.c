#include "client/hsm/failover.h"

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
