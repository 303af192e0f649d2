/* Where an exchange goes next: to a vault's queue, into a pause, or back to its caller. */
#ifndef PL_CLIENT_HSM_ROUTE_H
#define PL_CLIENT_HSM_ROUTE_H

#include "client/hsm/channel.h"

void pl_route_fail_with(struct pl_channels *all, struct pl_exchange *x,
                        struct pl_report_vault seen);
void pl_route_fail(struct pl_channels *all, struct pl_exchange *x, pl_err why);
void pl_route_mark_down(struct pl_channel *ch, int64_t backoff_ms);
/* Starts over if the key has moved to other replicas. */
bool pl_route_follow(struct pl_exchange *x, bool now);
bool pl_route_is_hopeless(struct pl_channel *ch, const struct pl_exchange *x);
/* A probe finds out when the vault is back. */
bool pl_route_is_dispensed(struct pl_channel *ch, const struct pl_exchange *x);
/* Returns false when the deadline leaves no time for it. */
bool pl_route_delay(struct pl_channels *all, struct pl_exchange *x, int64_t ms, pl_err why);
/* The current replica has certainly not performed the request: try the next one. After the last
 * one, start over after a pause if that may help, until the deadline. */
void pl_route_fail_over(struct pl_channels *all, struct pl_exchange *x,
                        const struct pl_report_vault *seen);

#endif
