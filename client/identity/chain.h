/* The certificates that a client presents from its key file. */
#ifndef PL_CLIENT_IDENTITY_CHAIN_H
#define PL_CLIENT_IDENTITY_CHAIN_H

#include "client/identity/signing_key.h"

/* Appends the DER of the key's certificate and then of its issuers, up to the self-signed root,
 * whatever their order in the file. Appends nothing if the file has no certificates. *out_until_s
 * is when the first of them expires. Errors, whose cause is in pl_hsm_detail(): KEY_FORMAT if none
 * is for this key, and CLIENT_CHAIN if a vault would refuse the chain. */
PL_CHECKED pl_err pl_identity_chain(struct pl_wr *out, int64_t *out_until_s, struct pl_crypto *c,
                                    const struct pl_signing_key *key, struct pl_interval now);

#endif
