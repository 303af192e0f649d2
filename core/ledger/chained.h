/* Chained receipts: ascending entries of a log, proved under one checkpoint. The first has a whole
 * proof. Each further one has only the hashes between its leaf and a node that an earlier proof has
 * shown, which is about one. Whoever checks them in order can write the whole receipt of each.
 *
 * An entry is, with integers big endian: index 8, salt 32, length 4, payload, count 1, and so many
 * hashes from the leaf up. The log has SHA-256(salt || payload) at that index. */
#ifndef PL_LEDGER_CHAINED_H
#define PL_LEDGER_CHAINED_H

#include "ledger/ledger.h"
#include "ledger/receipt.h"

/* The way from a tree's root to the last leaf that was proved. Initialise only `head`. */
struct pl_leaf_chain {
    struct pl_head head;
    uint64_t next;  /* the index behind that leaf; 0 before the first */
    unsigned steps; /* of the way */
    /* For each step, the node that it goes to and that node's sibling. */
    struct pl_hash on[PL_TREE_BITS], beside[PL_TREE_BITS];
};

/* tree.c: the hashes that the chain lacks for this leaf. chain->next <= index < head.size
 * (asserted). */
PL_CHECKED pl_err pl_chain_prove_leaf(struct pl_crypto *c, struct pl_proof *out,
                                      const struct pl_tiles *t, const struct pl_leaf_chain *chain,
                                      uint64_t index);
/* tree.c: checks such a proof, and advances the chain. After TREE_PROOF, the chain proves nothing
 * more. */
PL_CHECKED pl_err pl_chain_check_leaf(struct pl_crypto *c, struct pl_leaf_chain *chain,
                                      const struct pl_proof *p, uint64_t index,
                                      const struct pl_hash *leaf);
/* Writes the whole receipt of the last leaf that was proved. `note` is the chain's checkpoint. */
void pl_chain_write_receipt(struct pl_wr *w, const struct pl_leaf_chain *chain,
                            struct pl_span note);

void pl_chained_write(struct pl_wr *w, const struct pl_entry *entry,
                      const uint8_t salt[static PL_SHA256_BYTES], const struct pl_proof *proof);

struct pl_chained_entry {
    uint64_t index;
    uint8_t salt[PL_SHA256_BYTES];
    struct pl_span payload; /* borrowed; at least the two bytes of its kind */
};
/* Reads the next entry, and checks it with pl_chain_check_leaf(). RECEIPT_FORM, TREE_PROOF. */
PL_CHECKED pl_err pl_chained_read(struct pl_crypto *c, struct pl_chained_entry *out,
                                  struct pl_leaf_chain *chain, struct pl_rd *r);

#endif
