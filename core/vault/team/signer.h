/* How a vault signs for the team's other vaults outside a transfer: by its generation where the
 * vaults follow each other's, and otherwise by its attestation key. Neither function needs the
 * mutex. */
#ifndef PL_VAULT_TEAM_SIGNER_H
#define PL_VAULT_TEAM_SIGNER_H

#include "vault/vault.h"

/* This vault's key. Appends its key list if the verifier needs that. */
PL_CHECKED pl_err pl_signer_own(const struct pl_priv **out, struct pl_wr *key_list,
                                const struct pl_env *env);
/* The key of this or another vault, which need not be listed. GENERATION_AWAITED. */
PL_CHECKED pl_err pl_signer_find(struct pl_pub *out, const struct pl_env *env,
                                 const uint8_t vault_id[static 32], struct pl_span key_list);

#endif
