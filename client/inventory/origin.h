/* How a copy came to be, as its vault says. */
#ifndef PL_CLIENT_INVENTORY_ORIGIN_H
#define PL_CLIENT_INVENTORY_ORIGIN_H

#include "client/hsm/hsm.h"
#include "policy/policy.h"

struct pl_origin {
    bool described;
    bool refused;      /* its vault has denied the request */
    bool before_annex; /* its vault has not noted an approved policy, although there may be one */
    char approved_policy[PL_POLICY_NAME + 1];
    uint64_t generation;
};
/* Describes up to PL_VAULTS_MAX copies at once. A vault's failure is no error. */
PL_CHECKED pl_err pl_origins_read(struct pl_origin *out, struct pl_hsm *hsm,
                                  const struct pl_replica *copy, size_t n);
/* That of the first holder that describes its copy. */
PL_CHECKED pl_err pl_origin_of(struct pl_origin *out, struct pl_hsm *hsm,
                               const struct pl_descriptor *d);

#endif
