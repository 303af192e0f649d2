/* Uses of a key that need approval. None of these functions contacts a vault. */
#ifndef PL_PRIVATE_USES_H
#define PL_PRIVATE_USES_H

#include "private/approval.h"

enum { PL_APPROVERS_SIZE = 256 };

/* Names those who can approve the use and have not done so, as in "ann, ben or cy", and returns
 * `out`. The text is empty for a change. A list that does not fit ends in "or others". The names
 * come from the policy in the request, and from the roster of pl_team_check(). */
const char *pl_approval_approvers(char out[static PL_APPROVERS_SIZE],
                                  const struct pl_approval *request);
/* Whether that list has this member of the team. */
bool pl_approval_awaits(const struct pl_approval *request, const char *member);

/* Makes the next pl_hsm_message_finish() present this approval file, which the message borrows. */
void pl_hsm_message_present(struct pl_hsm_message *m, const struct pl_bytes *approval);

#endif
