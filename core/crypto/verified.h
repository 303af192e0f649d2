/* Verifying a recurring signature once. Timing shows what has been seen before, so this is only for
 * public documents, such as rosters, collateral and the offers of other vaults. */
#ifndef PL_CRYPTO_VERIFIED_H
#define PL_CRYPTO_VERIFIED_H

#include "crypto/crypto.h"

enum { PL_VERIFIED_ROWS = 512, PL_VERIFIED_WAYS = 8 };

/* The SHA-256 digests of all inputs of verifications that have succeeded. It is empty when zeroed.
 * Threads may share it. One that finds a row in use does without it, so none ever waits. */
struct pl_verified {
    struct pl_verified_row {
        bool is_in_use; /* atomic */
        uint32_t added;
        uint8_t digest[PL_VERIFIED_WAYS][PL_SHA256_BYTES];
    } row[PL_VERIFIED_ROWS];
};

/* Every context of a program that defines this set uses it. The client library does, and a vault
 * does not. */
[[gnu::weak]] extern struct pl_verified pl_verified_by_client;

/* Makes pl_p256_verify(), pl_pub_verify() and pl_spki_verify() record their successes in `set`, and
 * accept the same inputs again without the arithmetic. The set must outlive the context. */
void pl_crypto_remember_in(struct pl_crypto *c, struct pl_verified *set);
/* Such a context for a server: `c` if it has a set, and otherwise one that `c` owns. NO_MEMORY. */
PL_CHECKED pl_err pl_crypto_remembering(struct pl_crypto *c, struct pl_crypto **out);

#endif
