/* Members of an Ed25519, P-256 or X25519 key state their number and the key's sharing in their
 * first answer. */
#ifndef PL_CLIENT_THRESHOLD_SHARING_H
#define PL_CLIENT_THRESHOLD_SHARING_H

#include "client/threshold/call.h"

/* Whether the answer, which may be NULL, has a sharing of valid size and a number within it. */
bool pl_answer_has_sharing(const struct joint *j, const struct answer *a);
/* The first point of that sharing. */
struct pl_span pl_answer_public_key(const struct joint *j, const struct answer *a);

/* Chooses just enough members of `from` that have distinct numbers and state the same version and
 * sharing, or returns none. One of them is honest, so that sharing is the key's. The answers of
 * `from` must have passed pl_answer_has_sharing(). */
pl_member_set pl_joint_same_sharing(const struct joint *j, const struct item *item,
                                    pl_member_set from);

/* Those of `from` whose answers claim one of these numbers. */
pl_member_set pl_joint_with_numbers(const struct joint *j, const struct item *item,
                                    pl_member_set from, pl_member_set numbers);

#endif
