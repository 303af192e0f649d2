/* The signatures that this process has verified. A client meets the same rosters, collateral and
 * certificate chains in each of its apps, and at every vault. */
#include "crypto/verified.h"
#include "private/verified.h"

static struct pl_verified verified;

void pl_remember_verified(struct pl_crypto *c) { pl_crypto_remember_in(c, &verified); }
