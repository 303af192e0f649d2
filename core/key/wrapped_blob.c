/* wrapped_blob: a stored blob of an aes256_gcm key in the same vault. The vault unwraps it with
 * that key's functions, so the type computes nothing. */
#include "key/internal.h"

const struct pl_type_functions pl_functions_WRAPPED_BLOB = {0};
