/* Threshold keys, for the rest of the library. */
#ifndef PL_CLIENT_THRESHOLD_JOINT_H
#define PL_CLIENT_THRESHOLD_JOINT_H

#include "client/custody/custody.h"

/* ---- Uses ----------------------------------------------------------------------------------- */

bool pl_joint_takes(const struct pl_hsm_key *key, enum pl_hsm_op op);
/* Starts an operation for which that is true. `done` is called if and only if this succeeds. */
PL_CHECKED pl_err pl_joint_start(struct pl_hsm_key *key, const struct pl_encoded *e,
                                 pl_hsm_done *done, void *arg);
/* Makes the items of `e` what the members will compute an approval's parameters from. They borrow
 * from `digests`, which has PL_SHA256_BYTES for each. */
PL_CHECKED pl_err pl_joint_approved_items(struct pl_encoded *e, uint8_t *digests,
                                          struct pl_crypto *c, const struct pl_hsm_key *key);

/* ---- Commands ------------------------------------------------------------------------------- */

/* Makes spec->threshold 0 for a whole key, or else completes it and spec->members from the
 * defaults. `imports`: the key is not generated. */
PL_CHECKED pl_err pl_threshold_defaults(struct pl_hsm_key_spec *spec, struct pl_hsm *hsm,
                                        bool imports);
/* Generates the key, or with a seed imports it. */
PL_CHECKED pl_err pl_threshold_create(struct pl_hsm_key **out, struct pl_hsm *hsm,
                                      const struct pl_hsm_key_spec *spec, const uint8_t *seed);
/* Activates the members of a new key. It is enough that k confirm, unless `all`. */
PL_CHECKED pl_err pl_threshold_activate(struct pl_hsm_key *key, bool all);

/* pl_hsm_key_reshare() within a run, for full-sized structs. */
PL_CHECKED pl_err pl_threshold_reshare(struct pl_threshold_outcome *out, struct pl_run *run,
                                       const char *key, const struct pl_threshold_order *order);

/* ---- The custody loop. Pointers to copies become invalid, except in the first. -------------- */

/* Concludes a survey: which copies have a usable share, and whether a reshare is unfinished. */
void pl_members_observe(struct pl_custody *c);
/* Finishes an interrupted ceremony, and replaces the members that do not stay. */
PL_CHECKED pl_err pl_members_repair(struct pl_custody *c);
/* Adds a version, or with *out_resumed finishes the ceremony that has added it. */
PL_CHECKED pl_err pl_members_rotate(uint32_t *out_version, bool *out_resumed, struct pl_custody *c);
/* As pl_hsm_key_reshare() and its request, for a key that was opened with every goal. */
PL_CHECKED pl_err pl_members_reshare(struct pl_threshold_outcome *out, struct pl_custody *c,
                                     const struct pl_threshold_order *order);
PL_CHECKED pl_err pl_members_request(struct pl_hsm_result **out, struct pl_custody *c,
                                     const struct pl_threshold_order *order);

#endif
