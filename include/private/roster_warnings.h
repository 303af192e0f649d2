/* Warnings about a request for a roster that do not follow from its two rosters alone. They depend
 * on the signatures and on the reader's folder, so they are no part of the request's display, by
 * which requests are compared. A summary includes them. */
#ifndef PL_PRIVATE_ROSTER_WARNINGS_H
#define PL_PRIVATE_ROSTER_WARNINGS_H

#include "private/approval.h"

struct pl_api_roster;
struct pl_wr;

enum { PL_ROSTER_WARNINGS_BYTES = 1 << 20 };

/* Appends a line for each warning. Later holds are known only after
 * pl_team_check(). `reader` is the digest of the key of somebody who is about to sign, or NULL. */
void pl_roster_warnings(struct pl_wr *out, const struct pl_approval *request,
                        const uint8_t *reader);

/* The warning for a roster whose quorum needs every administrator, or NULL if one is to spare. */
const char *pl_spare_admin_warning(const struct pl_api_roster *roster);

/* A hold that the request ends or bypasses although its display does not say so. pl_team_check()
 * finds them, and the next such call ends the validity of these pointers. */
enum { PL_LATER_HOLDS_BYTES = 128 << 20 };
enum { PL_LATER_CHOICES_MAX = 32 }; /* a thief must not keep the signer answering questions */
struct pl_later_hold {
    const char *text; /* who restricted what, and when */
    struct pl_bytes hold;
    size_t end; /* private */
};
/* Advances *later, which is zeroed at first. False after the last one. */
bool pl_later_hold_next(struct pl_later_hold *later, const struct pl_approval *request);
size_t pl_later_holds(const struct pl_approval *request);
/* What the signer's program does with each such hold, so that the warnings can say it. */
enum pl_later_fate { PL_LATER_ENDS, PL_LATER_IS_ASKED, PL_LATER_IS_KEPT };
void pl_later_holds_foresee(struct pl_approval *request, enum pl_later_fate fate);
/* Signs the hold again as the member of `hsm`, so that it outlasts the request. TEAM_ROLE unless
 * that key stays an administrator's; TEAM_CHANGE, HOLD_FEW, HOLD_LIMIT. */
pl_err pl_later_hold_keep(struct pl_hsm *hsm, const struct pl_approval *request,
                          const struct pl_later_hold *later);
/* Notes that the reader has agreed to end it, so that the next check omits it. */
pl_err pl_later_hold_accept(struct pl_approval *request, const struct pl_later_hold *later);

#endif
