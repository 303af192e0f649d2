/* Shamir's scheme over GF(2^8) with the polynomial 0x11d, as in Keyfork's shardfiles. (The vaults'
 * shares in core/shamir use 0x11b.) Timing depends only on the counts and the x coordinates. */
#ifndef PL_LOCKSMITH_SHARES_H
#define PL_LOCKSMITH_SHARES_H

#include "integrations/locksmith/derive.h"

enum { PL_LS_HOLDERS_MAX = PL_LIMIT_QUORUM_HOLDERS, PL_LS_SHARE_BYTES = 1 + PL_LS_ROOT_BYTES };

/* The x coordinate, which is the holder's position counted from 1, and then y. */
struct pl_ls_share {
    uint8_t bytes[PL_LS_SHARE_BYTES];
};
void pl_ls_share_wipe(struct pl_ls_share *share);

/* Fills out[0..n) from fresh entropy. Requires 1 <= threshold <= n <= PL_LS_HOLDERS_MAX. */
PL_CHECKED pl_err pl_ls_split(struct pl_ls_share *out, size_t n, size_t threshold,
                              const uint8_t root[static PL_LS_ROOT_BYTES]);
/* Evaluates at `x` the polynomial through n shares with distinct x. At 0 it gives the root. */
void pl_ls_interpolate(uint8_t out[static PL_LS_ROOT_BYTES], uint8_t x,
                       const struct pl_ls_share *const *shares, size_t n);
/* The public hash by which a bundle identifies a share. */
void pl_ls_share_hash(uint8_t out[static 32], const struct pl_ls_share *share);

#endif
