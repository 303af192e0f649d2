/* The builds that a team has retired from an application. Such a build may have kept shares that no
 * record names, so its vouchers (policy_voucher.h) must end although those shares still admit it.
 *
 * A retirement is an ordinary record, and so follows the vaults and is in backups. A vault cannot
 * read it, but sees its maker, which only an administrator or maintainer can choose. That maker
 * names the build. */
#ifndef PL_VAULT_TEAM_RETIRED_H
#define PL_VAULT_TEAM_RETIRED_H

#include "policy/team/builds.h"
#include "vault/records/register.h"

enum { PL_RETIRED_BUILD = 12 }; /* bytes of a maker: a tag, and the start of the profile's digest */

/* In register_caller.c, which clients link too. */
void pl_retirement_maker(uint8_t out[static PL_RECORD_MAKER], const char *application,
                         const uint8_t profile_sha256[static 32]);

/* The retirements that would apply to one caller. Zeroed: none. */
struct pl_retirements {
    uint8_t maker[32][PL_RECORD_MAKER];
    size_t n;
    bool of_any_application;
};
/* `profiles` is a set of the policy's. Every retirement counts for an unnamed application. */
void pl_retirements_for(struct pl_retirements *out, const char *application,
                        const struct pl_policy *p, uint32_t profiles);
/* Under the mutex. Whether the vault has the record of any of them. */
bool pl_vault_has_retirement(const struct pl_vault *v, const struct pl_retirements *wanted);

#endif
