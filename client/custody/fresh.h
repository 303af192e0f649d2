/* Fresh versions of a replicated key. One replica generates such a version, and the others get it
 * in parcels. Later versions are derived from it, so a vault that has left knows none of them. */
#ifndef PL_CLIENT_CUSTODY_FRESH_H
#define PL_CLIENT_CUSTODY_FRESH_H

#include "client/custody/custody.h"

/* Notes which versions are fresh, from a holder's description. */
void pl_fresh_observe(struct pl_fresh *fresh, const struct pl_api_key *key);
/* Notes in the plan that a holder is leaving, so that the next rotation will be fresh. */
void pl_fresh_note_departure(struct pl_custody *c);

/* Gives up the fresh versions that every holder lacks, and those derived from them. The next
 * version is then fresh. REPLICA_LAGS while a holder that may have one does not answer. */
PL_CHECKED pl_err pl_fresh_forget_lost(struct pl_custody *c);
/* Whether the next version must be fresh, although the caller has not asked for that. */
bool pl_fresh_is_due(const struct pl_custody *c);
/* Chooses the replica that is to generate this version, and notes both in the plan. It fails unless
 * that replica can seal a parcel to enough others: most of them if `may_lag`, and otherwise all. */
PL_CHECKED pl_err pl_fresh_prepare(struct pl_custody *c, uint32_t version, bool may_lag);

/* What a rotation borrows to give a replica a fresh version. */
struct pl_version_parcel {
    struct pl_hsm_result *sealed, *offer;
    struct pl_parsed memory;
};
void pl_version_parcel_free(struct pl_version_parcel *p);
/* Completes the request that adds the next version at this copy, if the copy may not derive it:
 * because the version is fresh, or because the request shows another holder's statement. */
PL_CHECKED pl_err pl_fresh_complete_request(struct pl_api_rotate *m, struct pl_version_parcel *p,
                                            const struct pl_custody *c, const struct pl_copy *copy);

/* transfer.c. Has the source seal this version to the target, and fetches the source's offer. */
PL_CHECKED pl_err pl_transfer_version(struct pl_version_parcel *out, const struct pl_custody *c,
                                      const struct pl_copy *source, const struct pl_copy *target,
                                      uint32_t version);

#endif
