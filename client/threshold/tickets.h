/* What the signatures of Ed25519 and P-256 keys have in common. In round one, each member returns a
 * ticket with a value for one attempt: a nonce commitment or a salt. After a failed attempt, the
 * tickets get new values, which spends no further quota or approval. */
#ifndef PL_CLIENT_THRESHOLD_TICKETS_H
#define PL_CLIENT_THRESHOLD_TICKETS_H

#include "client/threshold/call.h"

/* Sets the round and any ticket for this member's errand. Returns whether the member is asked to
 * sign this item, in which case the caller adds the signers' values. */
bool pl_tickets_write(struct pl_api_use *out, const struct joint *j, const struct item *item,
                      size_t member);
/* Lists the item's signers in ascending order of their numbers, and returns those numbers. */
pl_member_set pl_tickets_order(size_t out[static PL_MEMBERS_MAX], const struct joint *j,
                               const struct item *item);
/* Appends their values in that order, and returns what it has appended. */
struct pl_span pl_tickets_values(struct pl_wr *room, const struct joint *j,
                                 const struct item *item);

/* Whether every signer of the item has answered its last request without an error. */
bool pl_tickets_are_answered(const struct joint *j, const struct item *item);
/* Lets the signers that have refused with this code keep their place, because a refusal of that
 * kind is caused by another signer. Returns whether there was one. */
bool pl_tickets_excuse(struct joint *j, struct item *item, enum pl_code code);

/* Whether the answers so far allow an attempt, at once or after a renewal. */
bool pl_tickets_allow_attempt(const struct joint *j, const struct item *item);
/* Once no item has signers, chooses signers for the open items, or renews their tickets. It serves
 * as the `proceed` of a joint_kind. */
bool pl_tickets_proceed(struct joint *j);

#endif
