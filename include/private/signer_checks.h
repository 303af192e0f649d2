/* What the signer of a team's request must ask the vaults. Every program that signs calls this, and
 * one rule applies: a signer who cannot run a check does not sign. Only a change that recovers from
 * lost vaults goes ahead without them. */
#ifndef PL_PRIVATE_SIGNER_CHECKS_H
#define PL_PRIVATE_SIGNER_CHECKS_H

#include "private/approval.h"
#include "private/inventory.h"

enum pl_signer_check {
    PL_CHECK_NAME = 1,      /* the vaults can say which key the request is about */
    PL_CHECK_LATER = 2,     /* they can show the later restrictions that it would end */
    PL_CHECK_PINS = 4,      /* pl_approval_check_pins() */
    PL_CHECK_PROVIDERS = 8, /* pl_approval_check_providers() */
    PL_CHECK_REMOVAL = 16,  /* the vaults that leave take no item and no unaccounted copy along */
    PL_CHECK_ALL = 31,
};

/* Returns whether any of these checks applies to one of the requests. It contacts no vault. */
bool pl_signer_has_checks(struct pl_approval *const *request, size_t n, unsigned checks);
/* Runs those of `checks` that apply, and blocks meanwhile. `hsm` is NULL if the signer has no
 * team's folder. APPROVAL_REFUSED if a check refuses a request; any other error means that a check
 * could not be run. The detail is a whole message in both cases. */
[[nodiscard]] pl_err pl_signer_check(struct pl_approval *const *request, size_t n,
                                     struct pl_hsm *hsm, unsigned checks);

/* Returns how many unaccounted copies may depend on a vault that leaves. A vault that does not list
 * its copies, or is NULL, may belong to any item that is unaccounted at the others. */
static inline size_t pl_unaccounted_at_stake(const struct pl_inventory_summary *all,
                                             const struct pl_inventory_vault *leaving)
{
    return leaving && leaving->listed ? leaving->unaccounted : all->unaccounted;
}

#endif
