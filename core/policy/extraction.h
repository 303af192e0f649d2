/* Who could get at a key's material under a policy, now or after any change that it permits.
 *
 * The answer errs on one side only: it may name an act that a condition or a quota would stop, and
 * it omits none. It assumes that the builds which the policy pins keep keys secret. */
#ifndef PL_POLICY_EXTRACTION_H
#define PL_POLICY_EXTRACTION_H

#include "policy/policy.h"

enum pl_mobility {
    PL_MOVES_NEVER = 0,
    PL_MOVES_AFTER_CHANGE, /* once the policy has been changed */
    PL_MOVES_NOW,          /* to vaults that match a vault profile */
};
enum pl_mobility pl_policy_mobility(const struct pl_policy *p);
/* The principals whom a rule allows to export now, perhaps on a condition. */
uint64_t pl_policy_exporters(const struct pl_policy *p);

struct pl_extraction {
    /* "export", "allow_export", "add_build", "accept_build", "sign_build", "debug_build",
     * "update_vault", "open_vault" or "change_mutability" */
    const char *act;
    struct pl_span who, how; /* "owner/me", "exporting it" */
};
/* What it is given is valid for the call. */
typedef void pl_extraction_fn(void *arg, const struct pl_extraction *way);

/* Calls `tell` for each way to extract the key, and never if nobody can. `roster`, which may
 * be NULL, supplies the size of its team's quorum. NO_MEMORY. */
PL_CHECKED pl_err pl_policy_extractions(const struct pl_policy *p, bool exportable,
                                        const struct pl_roster *roster, pl_extraction_fn *tell,
                                        void *arg);
/* Whether all the builds that a data owner's policy names run on simulated hardware. */
bool pl_data_owner_is_simulated(const struct pl_policy *p);
/* For a data owner's policy: each way to get the key, or the data that it protects, without a
 * further grant. Every profile that is not known to be sound gives at least one. A simulated TEE
 * counts as the real one only if the whole policy is simulated. It adds the acts "read_memory",
 * "add_root", "forge_evidence", "weak_isolation" and "unmeasured_code". NO_MEMORY. */
PL_CHECKED pl_err pl_data_owner_exposures(const struct pl_policy *p, pl_extraction_fn *tell,
                                          void *arg);

#endif
