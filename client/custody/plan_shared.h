/* What plan.c and plan_apply.c share. */
#ifndef PL_CLIENT_CUSTODY_PLAN_SHARED_H
#define PL_CLIENT_CUSTODY_PLAN_SHARED_H

#include "base/base.h"
#include "client/custody/plan.h"

#include <string.h>

static inline bool is_set(const uint8_t digest[static 32])
{
    return !pl_span_zero(pl_span(digest, 32));
}

static inline bool differ(const uint8_t a[static 32], const uint8_t b[static 32])
{
    return is_set(a) && is_set(b) && memcmp(a, b, 32) != 0;
}

static inline bool equal(const uint8_t a[static 32], const uint8_t b[static 32])
{
    return is_set(a) && memcmp(a, b, 32) == 0;
}

static inline bool is_holder(const struct pl_copy *c) { return c->role == PL_ROLE_HOLDER; }
static inline bool in_use(const struct pl_copy *c)
{
    return is_holder(c) || c->role == PL_ROLE_INCOMING;
}

/* Whether the copy is as this change would leave it. */
bool pl_copy_has_state(const struct pl_copy *c, enum pl_hsm_change change);
/* The holder that is leaving, or else one that is gone; NULL if there is none. */
struct pl_copy *pl_plan_departing(const struct pl_plan *p);
/* How many holders must agree on something that nothing records. */
unsigned pl_plan_witnesses(const struct pl_plan *p);
/* The newest version that is recorded, or that this many holders have. */
uint32_t pl_plan_confirmed_version(const struct pl_plan *p, unsigned witnesses);

#endif
