/* Finding a key for pleiad/sdk.h, where a name never refers to the working directory. */
#ifndef PL_CLIENT_KEYS_OPEN_H
#define PL_CLIENT_KEYS_OPEN_H

#include "client/hsm/hsm.h"

/* Appends the descriptor that pl_hsm_key_get() would open, without verifying it. out_path is its
 * file, or empty if it came from the team's record alone. */
PL_CHECKED pl_err pl_hsm_read_descriptor(struct pl_wr *out, char out_path[static PL_HSM_PATH_SIZE],
                                         struct pl_hsm *hsm, const char *name_or_path);

#endif
