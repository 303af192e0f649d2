/* Warnings about a request for a roster that do not follow from its two rosters alone. They depend
 * on the signatures and on the reader's folder, so they are no part of the request's display, by
 * which requests are compared. A summary includes them. */
#ifndef PL_PRIVATE_ROSTER_WARNINGS_H
#define PL_PRIVATE_ROSTER_WARNINGS_H

#include "pleiad/approval.h"

struct pl_wr;

enum { PL_ROSTER_WARNINGS_BYTES = 1 << 20 };

/* Appends a line for each warning. Readmitted keys are known only after pl_team_check(). `reader`
 * is the digest of the key of somebody who is about to sign, or NULL. */
void pl_roster_warnings(struct pl_wr *out, const struct pl_approval *request,
                        const uint8_t *reader);

#endif
