/* What ties the shares of a split to their descriptor. Clients and vaults both compute it. */
#ifndef PL_SHAMIR_COMMITMENT_H
#define PL_SHAMIR_COMMITMENT_H

#include "shamir/shamir.h"

/* What ties a share to its key, and where. */
struct pl_commit {
    uint8_t vault_id[32], key_id[32], split_id[PL_SPLIT_ID_BYTES], bound[32];
    uint8_t members[32]; /* pl_members: nobody can leave one out */
    uint64_t generation;
};
/* Of k, and of the vaults in the order of the descriptor. */
PL_CHECKED pl_err pl_members(struct pl_crypto *c, uint8_t out[static 32], unsigned k,
                             struct pl_span vault_ids);
PL_CHECKED pl_err pl_commitment(struct pl_crypto *c, uint8_t out[static 32],
                                struct pl_span link_secret, const struct pl_commit *what);

enum { PL_CARDS_MAX = 16 }; /* a split with more shares cannot be rebuilt */

/* The part of a descriptor that the commitments cover. It is encoded as
 *
 *     32 link secret, 32 key id, 16 split id, 32 bound, be64 generation, u8 k, u8 n, n * 32 origin
 */
struct pl_split_terms {
    uint8_t link_secret[32], key_id[32], split_id[PL_SPLIT_ID_BYTES], bound[32];
    uint64_t generation;
    uint8_t k, n;
    uint8_t origin[PL_CARDS_MAX][32]; /* the vault at which each share was created */
};
void pl_split_terms_write(struct pl_wr *out, const struct pl_split_terms *terms);
/* Marks `in` as bad, and leaves n at 0, unless 2 <= k <= n <= PL_CARDS_MAX. */
void pl_split_terms_read(struct pl_split_terms *out, struct pl_rd *in);
/* The commitment of the share at this position, which counts from 0. */
PL_CHECKED pl_err pl_split_commitment(struct pl_crypto *c, uint8_t out[static 32],
                                      const struct pl_split_terms *terms, unsigned position);

/* A vault's offer begins with this text, its share's position and that share's x. */
#define PL_SHARE_OFFER "pleiad share offer 1"

#endif
