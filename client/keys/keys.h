/* What the operations on keys share. */
#ifndef PL_CLIENT_KEYS_KEYS_H
#define PL_CLIENT_KEYS_KEYS_H

#include "client/hsm/hsm.h"

/* ---- call.c ---------------------------------------------------------------------------------- */

/* Sends encoded calls and waits for the result. */
PL_CHECKED pl_err pl_hsm_run_encoded(struct pl_hsm_key *key, const struct pl_encoded *e,
                                     struct pl_hsm_result **out);

/* ---- versions.c ------------------------------------------------------------------------------ */

/* Finds the public key with out->version, or the newest when that is 0. Asks the vault if needed.
 */
PL_CHECKED pl_err pl_hsm_find_version(struct pl_hsm_key *key, struct pl_known_version *out,
                                      unsigned deadline_ms);
/* Finds the version with out->pub. Asks the vault if needed. SIGNATURE_SIGNER. */
PL_CHECKED pl_err pl_hsm_find_point(struct pl_hsm_key *key, struct pl_known_version *out,
                                    unsigned deadline_ms);

/* ---- provenance.c ---------------------------------------------------------------------------- */

enum { PL_KV_POLICY_ID = 31 };
/* The start of the digest of the policy for which the vaults generated this KV key. ANCHOR_KEY if
 * it is no KV key. */
PL_CHECKED pl_err pl_hsm_key_kv_policy(uint8_t out[static PL_KV_POLICY_ID],
                                       const struct pl_hsm_key *key);

/* ---- format.c -------------------------------------------------------------------------------- */

PL_CHECKED pl_err pl_hsm_no_format(const struct pl_hsm_key *key); /* FORMAT_TYPE, explained */
/* The thumbprint of a public key (RFC 7638), in base64url. */
enum { PL_KEY_ID_SIZE = 44 };
PL_CHECKED pl_err pl_hsm_key_id(char out[static PL_KEY_ID_SIZE], const struct pl_type_row *row,
                                const uint8_t *pub);

/* Replaces a summary error by the first vault's own, and names that vault. */
PL_CHECKED pl_err pl_first_failure(pl_err e, const struct pl_report *report);

#endif
