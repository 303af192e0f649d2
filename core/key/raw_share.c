/* raw_share: one Shamir share, x || y. It arrives from whoever split the secret and the vault
 * returns it as stored, so the type computes nothing. */
#include "key/internal.h"

const struct pl_type_functions pl_functions_RAW_SHARE = {0};
