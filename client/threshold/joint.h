/* Using threshold keys, for the rest of the library. */
#ifndef PL_CLIENT_THRESHOLD_JOINT_H
#define PL_CLIENT_THRESHOLD_JOINT_H

#include "client/hsm/hsm.h"

bool pl_joint_takes(const struct pl_hsm_key *key, enum pl_hsm_op op);
/* Starts an operation for which that is true. `done` is called if and only if this succeeds. */
PL_CHECKED pl_err pl_joint_start(struct pl_hsm_key *key, const struct pl_encoded *e,
                                 pl_hsm_done *done, void *arg);
/* Finishes any ceremony for which a member has voted, as far as the vaults allow. It blocks.
 * `through` is the key's pl_hsm, or a borrowed one. */
void pl_joint_finish_ceremony(struct pl_hsm_key *key, struct pl_hsm *through);
/* Makes the items of `e` what the members will compute an approval's parameters from. They borrow
 * from `digests`, which has PL_SHA256_BYTES for each. */
PL_CHECKED pl_err pl_joint_approved_items(struct pl_encoded *e, uint8_t *digests,
                                          struct pl_crypto *c, const struct pl_hsm_key *key);

#endif
