/* What evidence must contain to vouch for a session key or for a bundle.
 *
 * A Nitro document has a nonce and user data, which are filled as Caution's Key Services do. Any
 * other TEE has 64 bytes of report data, which hold a labelled hash of the same values. */
#ifndef PL_LOCKSMITH_BINDING_H
#define PL_LOCKSMITH_BINDING_H

#include "integrations/locksmith/util.h"
#include "platform/tee/tee.h"

enum { PL_LS_NONCE_MAX = 64 };

struct pl_ls_binding {
    uint8_t nonce[PL_LS_NONCE_MAX];
    size_t nonce_n;
    uint8_t user_data[32];
    uint8_t report_data[PL_TEE_REPORT_DATA_BYTES];
};

/* For step 2 of the shard protocol. `nonce` is the holder's text of at most PL_LS_NONCE_MAX bytes.
 */
void pl_ls_bind_session(struct pl_ls_binding *out, struct pl_span nonce,
                        const uint8_t public_key[static 32], const uint8_t bundle_hash[static 32]);
/* For the proof of a V1 bundle. */
void pl_ls_bind_bundle(struct pl_ls_binding *out, const uint8_t bundle_hash[static 32]);
/* Appends this TEE's evidence for the binding. *nitro tells which form was used. */
PL_CHECKED pl_err pl_ls_attest(struct pl_wr *out, bool *nitro, struct pl_tee_device *tee,
                               const struct pl_ls_binding *binding);

#endif
