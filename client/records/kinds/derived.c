/* The derived versions of a threshold key, in the high bits of a wanted state's serial. */
#include "client/records/kinds/wanted.h"

#include <string.h>

enum { SERIAL_BITS = 53, NUMBER_BITS = 10, NUMBER_MASK = 0x3ff };
static_assert(PL_WANTED_COUNTER_BITS + PL_DERIVED_EPOCHS * 2 * NUMBER_BITS == SERIAL_BITS,
              "they must fit");

static unsigned shift_of(unsigned range) { return SERIAL_BITS - (range + 1) * 2 * NUMBER_BITS; }

struct pl_derived pl_wanted_derived(const struct pl_api_wanted *m)
{
    struct pl_derived derived = {0};
    for (unsigned i = PL_DERIVED_EPOCHS; i-- > 0;) {
        const uint64_t bits = m->serial >> shift_of(i);
        const uint32_t last = (uint32_t)(bits >> NUMBER_BITS & NUMBER_MASK) + 1;
        if (last <= m->version)
            pl_derived_note(&derived, (uint32_t)(bits & NUMBER_MASK) + 1, last);
    }
    return derived;
}

/* The counter wraps early, so that a released program can count on without a carry. */
void pl_wanted_set_derived(struct pl_api_wanted *m, struct pl_derived derived)
{
    m->serial %= 1U << (PL_WANTED_COUNTER_BITS - 1);
    for (unsigned i = 0; i < PL_DERIVED_EPOCHS && derived.range[i].last; i++) {
        const struct pl_derived_range r = derived.range[i];
        m->serial |= ((uint64_t)(r.last - 1) << NUMBER_BITS | (r.epoch - 1)) << shift_of(i);
    }
}

struct pl_fresh pl_wanted_fresh(const struct pl_api_wanted *m)
{
    struct pl_fresh fresh = {.exposed = m->has_exposed ? (uint32_t)m->exposed : 0};
    static_assert(sizeof(fresh.bits) == sizeof(m->fresh));
    if (m->has_fresh)
        memcpy(fresh.bits, m->fresh, sizeof(fresh.bits));
    return fresh;
}

void pl_wanted_set_fresh(struct pl_api_wanted *m, const struct pl_fresh *fresh)
{
    m->has_exposed = pl_fresh_is_exposed(fresh);
    m->exposed = m->has_exposed ? fresh->exposed : 0;
    m->has_fresh = pl_fresh_after(fresh, 0) > 0;
    memcpy(m->fresh, fresh->bits, sizeof(m->fresh));
}
