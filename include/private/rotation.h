/* What the command line reports of a rotation beyond private/key.h. */
#ifndef PL_PRIVATE_ROTATION_H
#define PL_PRIVATE_ROTATION_H

#include "private/key.h"

/* If a rotation has succeeded although a replica lacks the new version, the short id of that
 * replica's vault, which the result owns. Otherwise NULL. */
const char *pl_rotation_lagging(const struct pl_hsm_result *r);

#endif
