/* GET /v1/holdings shows which copies a vault has, including those that policies hide from lists.
 * It names a copy by a digest, so that only a caller who knows the handle can recognise it. */
#ifndef PL_VAULT_TEAM_HOLDINGS_H
#define PL_VAULT_TEAM_HOLDINGS_H

#include "crypto/crypto.h"

/* SHA-256(vault_id || handle): the member `digest` of a holding. */
PL_CHECKED static inline pl_err pl_holding_digest(struct pl_crypto *c, uint8_t out[static 32],
                                                  const uint8_t vault_id[static 32],
                                                  const uint8_t handle[static 16])
{
    const struct pl_span parts[] = {pl_span(vault_id, 32), pl_span(handle, 16)};
    return pl_sha256(c, out, parts, 2);
}

struct pl_turn;
/* Whether an administrator or maintainer reads a page of an inventory. Its cost is not charged
 * to their address, whose budget would otherwise pace a large inventory. */
bool pl_turn_is_inventory(const struct pl_turn *t);

#endif
