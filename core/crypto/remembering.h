/* Verifying a recurring signature once, in a server. */
#ifndef PL_CRYPTO_REMEMBERING_H
#define PL_CRYPTO_REMEMBERING_H

#include "crypto/crypto.h"

/* A context with pl_p256_keep_verified(), which `c` owns. Timing shows what it has seen, so use it
 * only for public documents, such as the offers of other vaults. */
PL_CHECKED pl_err pl_crypto_remembering(struct pl_crypto *c, struct pl_crypto **out);

#endif
