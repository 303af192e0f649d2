/* The names of new keys and secrets. */
#ifndef PL_CLIENT_SDK_NAMES_H
#define PL_CLIENT_SDK_NAMES_H

#include "client/hsm/hsm.h"

/* Checks the name, and chooses the file to write: `descriptor`, or if that is NULL, the name's file
 * in the folder. NAME_FORM, NAME_TAKEN, CALL_ARGUMENT, FILE_*. */
PL_CHECKED pl_err pl_sdk_new_path(char out[static PL_HSM_PATH_SIZE], const struct pl_hsm *hsm,
                                  const char *name, const char *descriptor);

#endif
