/* Which replica and channel an exchange goes to next. These run in the I/O thread. */
#ifndef PL_CLIENT_HSM_FAILOVER_H
#define PL_CLIENT_HSM_FAILOVER_H

#include "client/hsm/channel.h"

enum { PL_BACKOFF_MS = 1000 }; /* between attempts to connect to a vault that is down */

/* Finds or adds the channel to replica i of the exchange. NULL without memory. */
struct pl_channel *pl_channel_of(struct pl_channels *all, const struct pl_exchange *x, size_t i);
/* The first replica that has not failed this exchange and, if `up`, is not down; else x->replicas.
 * Successors and those to be avoided come last. */
size_t pl_failover_next(struct pl_channels *all, const struct pl_exchange *x, bool up);
/* Whether another replica is up, and has not failed this exchange. */
bool pl_failover_has_alternative(struct pl_channels *all, const struct pl_exchange *x);

#endif
