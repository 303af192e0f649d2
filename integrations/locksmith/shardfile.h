/* The shardfile: one armor with a message for all holders, followed by a message for each.
 *
 * Message 0 holds a version byte, the threshold, the shard signer's certificate and the holders'
 * certificates. Message i holds the share of holder i, signed by the shard signer. All recipients
 * are anonymous.
 *
 * Pleiad adds armor comments, which other readers ignore:
 *     Comment: pleiad-threshold 2
 *     Comment: pleiad-epoch 0           the number of rotations
 *     Comment: pleiad-share HEX         pl_ls_share_hash, one line for each holder in order */
#ifndef PL_LOCKSMITH_SHARDFILE_H
#define PL_LOCKSMITH_SHARDFILE_H

#include "integrations/locksmith/holders.h"

struct pl_ls_shardfile {
    struct pl_wr binary;
    size_t messages;
    struct pl_span message[1 + PL_LS_HOLDERS_MAX];
    size_t threshold; /* 0 without comments */
    uint64_t epoch;
    size_t hashes; /* 0, or the number of holders */
    uint8_t hash[PL_LS_HOLDERS_MAX][32];
};

/* Parses the structure without decrypting. *out must be zeroed; free it after an error too. */
PL_CHECKED pl_err pl_ls_shardfile_parse(struct pl_ls_shardfile *out, struct pl_span armor);
void pl_ls_shardfile_free(struct pl_ls_shardfile *shardfile);

/* A set of holders that has passed pl_ls_holders_qualify. */
struct pl_ls_quorum {
    const struct pl_ls_holders *holders;
    size_t threshold;
    uint64_t epoch;
    int64_t now_s;
};
/* Splits `root` and appends the armored shardfile. */
PL_CHECKED pl_err pl_ls_shardfile_write(struct pl_wr *out, const struct pl_ls_quorum *quorum,
                                        const uint8_t root[static PL_LS_ROOT_BYTES]);
/* Parses the plaintext of message 0. *signer borrows from it. */
PL_CHECKED pl_err pl_ls_shardfile_metadata(size_t *threshold, struct pl_span *signer,
                                           struct pl_span plaintext);

#endif
