/* A wrong part of a P-256 signature does not always show which signer has sent it. */
#ifndef PLEIAD_PRIVATE_SUSPECTS_H
#define PLEIAD_PRIVATE_SUSPECTS_H

#include "pleiad/threshold.h"

/* The size of a list of members, each named by the start of its vault's id. */
enum { PL_VAULT_NAMES_SIZE = PL_HSM_MEMBERS_MAX * sizeof("01234567, ") };

/* Hears that one of these vaults has sent a wrong part, and that the signature has succeeded
 * without one of them. It gets the argument of pl_hsm_on_faulty(), and has the same rules. */
typedef void pl_hsm_suspected(void *arg, const char *key_name, const char *vaults);
/* Call it before the first operation. */
void pl_hsm_on_suspected(struct pl_hsm *hsm, pl_hsm_suspected *suspected);

#endif
