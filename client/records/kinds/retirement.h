/* The memo that a build is retired from an application. Its maker tells the vaults so
 * (vault/team/retired.h), and its name is normally `retired-` and that maker:
 *
 *     32 zeros, vec "retired", vec application, vec the profile's name, its SHA-256
 */
#ifndef PL_CLIENT_RECORDS_KINDS_RETIREMENT_H
#define PL_CLIENT_RECORDS_KINDS_RETIREMENT_H

#include "client/records/kinds/tracked.h"
#include "policy/policy.h"

struct pl_retirement {
    char application[PL_POLICY_NAME + 1], build[PL_POLICY_NAME + 1];
    uint8_t profile[PL_SHA256_BYTES];
};

/* False if the payload is no such memo. */
bool pl_retirement_parse(struct pl_retirement *out, struct pl_span payload);
/* Whether the value has the memo's maker, and thus comes from an administrator. */
bool pl_retirement_is_in_force(const struct pl_retirement *r, const struct pl_value *v);
/* For an administrator: stores the memo, or removes it if there is one. */
PL_CHECKED pl_err pl_retirement_set(struct pl_register *reg, const struct pl_retirement *r,
                                    bool retired);

#endif
