/* Copying a key from one vault to several at once. The source seals a parcel to each target's
 * offer, and each target creates the key from its parcel. Bit i and answer i are about place[i]. */
#ifndef PL_CLIENT_CUSTODY_PARCELS_H
#define PL_CLIENT_CUSTODY_PARCELS_H

#include "client/hsm/round.h"

/* The caller may set the identity, deadline and `meanwhile` of each round. */
struct pl_parcels {
    struct pl_hsm *hsm;
    const struct pl_place *place;
    const struct pl_round *offers;
    struct pl_replica source;    /* its grant applies to the targets too */
    struct pl_span source_offer; /* is delivered with each parcel; may be empty */
    uint64_t holders;            /* of which each target is told, since replicas divide quotas */
    struct pl_round sealed, delivered;
    pl_err malformed; /* why an offer or a parcel could not be passed on, or NULL */
};
void pl_parcels_free(struct pl_parcels *p);
/* Each runs one round. The failure of a vault is no error, and leaves the others unaffected. */
PL_CHECKED pl_err pl_parcels_seal(struct pl_parcels *p, uint64_t targets);
PL_CHECKED pl_err pl_parcels_deliver(struct pl_parcels *p, uint64_t targets);
/* Appends a target's request, made from the source's answer. The source's offer may be empty. */
PL_CHECKED pl_err pl_parcel_delivery(struct pl_wr *out, struct pl_span sealed,
                                     struct pl_span source_offer);

/* The vaults whose answer in a round has this code. */
uint64_t pl_round_ended_with(const struct pl_round *r, enum pl_code code);
static inline struct pl_span pl_round_body(const struct pl_round *r, size_t i)
{
    return pl_span(r->answer[i]->bytes, r->answer[i]->n);
}

#endif
