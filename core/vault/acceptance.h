/* What a vault tells anybody about the builds that a customer accepts. */
#ifndef PL_VAULT_ACCEPTANCE_H
#define PL_VAULT_ACCEPTANCE_H

#include "vault/vault.h"

/* Appends an acceptance message from the policy of one of this customer's shares, or nothing if
 * the vault has none. Any such policy accepts this vault. It needs the vault's mutex, and returns
 * how many records it has searched. */
size_t pl_vault_write_acceptance(struct pl_wr *out, const struct pl_vault *v,
                                 const uint8_t customer[static 32]);

#endif
