/* Collects authenticated shards until they reconstruct the root of a bundle's public key.
 *
 * If the bundle lists share hashes, a corrupt shard is refused at once. Otherwise it is kept, and
 * subsets are tried until one gives the right key; the shards that disagree with it are then known.
 * Only shards sent for the same purpose are combined. */
#ifndef PL_LOCKSMITH_COLLECTOR_H
#define PL_LOCKSMITH_COLLECTOR_H

#include "integrations/locksmith/bundle.h"

enum { PL_LS_SUBSETS_MAX = 2000 }; /* tried for each shard that arrives */

enum pl_ls_shard_state { PL_LS_MISSING = 0, PL_LS_RECEIVED, PL_LS_USED, PL_LS_CORRUPT };

struct pl_ls_submission {
    struct pl_ls_share share;
    size_t threshold;    /* as the holder states it */
    uint8_t purpose[32]; /* zeros to unlock, or the digest of a rotation */
    int64_t time_s;
};

/* Holds secrets: place it in locked memory, zeroed, and set `bundle`. */
struct pl_ls_collector {
    const struct pl_ls_bundle *bundle;
    enum pl_ls_shard_state state[PL_LS_HOLDERS_MAX];
    struct pl_ls_submission slot[PL_LS_HOLDERS_MAX];
    bool inconsistent; /* the latest shard reached the threshold, but no subset gave the key */
    uint8_t root[PL_LS_ROOT_BYTES];
};

/* Adds the shard of the holder with this index, replacing a different one sent before. If
 * *remaining becomes 0, `root` is set, all shares are wiped, and the states are USED or CORRUPT.
 * SHARD_CORRUPT and SHARD_REPEATED leave the collector unchanged. */
PL_CHECKED pl_err pl_ls_collector_add(size_t *remaining, struct pl_ls_collector *collector,
                                      size_t holder, const struct pl_ls_submission *submission);
/* Wipes the shards that were received before this time. */
void pl_ls_collector_expire(struct pl_ls_collector *collector, int64_t before_s);

#endif
