/* Keeping the shares of one key apart: off each other's machines, and below k at each provider. */
#ifndef PL_CLIENT_CUSTODY_APART_H
#define PL_CLIENT_CUSTODY_APART_H

#include "client/custody/custody.h"

/* Sets *out to pl_exposure_tolerated() for the key as it is now. It blocks. */
PL_CHECKED pl_err pl_custody_tolerated(unsigned *out, struct pl_custody *c);
/* PLATFORM_TWICE, explained, if moving this holder's share or member to the target would newly give
 * a cloud provider k of them. It blocks. */
PL_CHECKED pl_err pl_custody_check_provider(struct pl_custody *c, const struct pl_copy *source,
                                            const struct pl_place *target);
/* For the hand-over of a share, after a survey: PLATFORM_TWICE, explained, if the target's machine
 * has ever had another share of this split. Otherwise it notes the machines for later hand-overs,
 * in the team's records or in a sole owner's folder. It blocks. */
PL_CHECKED pl_err pl_custody_note_machines(struct pl_custody *c, const struct pl_copy *source,
                                           const struct pl_copy *target);

#endif
