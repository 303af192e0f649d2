/* Telling a signature of a retired version from a forged one. Vaults refuse both alike. */
#ifndef PL_PRIVATE_RETIRED_H
#define PL_PRIVATE_RETIRED_H

#include "private/key.h"

/* The retired version whose public key verifies the signature of this call. If only a vault could
 * check that, as for secp256k1 and MACs, it is the newest retired one, and not proved. 0 if there
 * is none, or if the caller may not describe the key. Use it only to explain a refusal. Blocks. */
uint32_t pl_hsm_retired_signer(bool *out_is_proved, struct pl_hsm_key *key,
                               const struct pl_hsm_call *call);

#endif
