/* The Merkle tree over the log's leaves: RFC 6962 section 2.1, cut into the tiles of C2SP
 * tlog-tiles (height 8). Pure: what was hashed before comes back through the caller's callback.
 *
 *     leaf = SHA-256(0x00 || data), node = SHA-256(0x01 || left || right), empty = SHA-256("")
 *
 * Hash `index` of tile level L is the root over leaves [index * 256^L, (index + 1) * 256^L). Each
 * is made once, in order, and never changes, so a level is one stream that only grows: tile N of it
 * is the 8,192 bytes from N * 8,192 on, and its partial tile of width W the first 32 * W of them.
 *
 * Errors beside those of core/crypto: TREE_PROOF, a proof that does not show what it should.
 * What stands in an output after an error means nothing. No function keeps a pointer.
 */
#ifndef PL_LEDGER_TREE_H
#define PL_LEDGER_TREE_H

#include "crypto/crypto.h"

enum {
    PL_TREE_BITS = 62, /* a tree has at most 2^62 leaves: no proof has over 63 hashes */
    PL_PROOF_MAX = PL_TREE_BITS + 1, /* as tlog-witness allows */
    PL_TILE_HEIGHT = 8,
    PL_TILE_WIDTH = 1 << PL_TILE_HEIGHT,
    PL_TILE_LEVELS = PL_TREE_BITS / PL_TILE_HEIGHT + 1,
};
#define PL_TREE_MAX (UINT64_C(1) << PL_TREE_BITS)

struct pl_hash {
    uint8_t v[PL_SHA256_BYTES];
};
bool pl_hash_eq(const struct pl_hash *a, const struct pl_hash *b); /* not constant time */

/* What a checkpoint says of a tree. */
struct pl_head {
    uint64_t size;
    struct pl_hash root;
};

PL_CHECKED pl_err pl_leaf_hash(struct pl_crypto *c, struct pl_hash *out, struct pl_span data);

/* ---- growing -------------------------------------------------------------------------------- */

/* All that appending needs: the roots of the full subtrees that the size, in binary, counts.
 * Zeroed: an empty tree. */
struct pl_frontier {
    uint64_t size;
    struct pl_hash peak[PL_TREE_BITS + 1]; /* [h] holds while bit h of size is set: 2^h leaves */
};

/* Hashes that belong into tiles: made[L] is the next one of level L's stream, for L < levels. */
struct pl_tile_hashes {
    unsigned levels;
    struct pl_hash made[PL_TILE_LEVELS];
};

/* Appends a leaf hash; the tree is not full (asserted). On error f is unchanged. */
PL_CHECKED pl_err pl_frontier_add(struct pl_crypto *c, struct pl_frontier *f,
                                  struct pl_tile_hashes *out, const struct pl_hash *leaf);
PL_CHECKED pl_err pl_frontier_root(struct pl_crypto *c, struct pl_hash *out,
                                   const struct pl_frontier *f);

/* ---- proofs, from tiles --------------------------------------------------------------------- */

/* Gives n hashes of a level's stream from `first` on, all in one tile. */
struct pl_tiles {
    pl_err (*read)(void *ctx, struct pl_hash *out, size_t n, unsigned level, uint64_t first);
    void *ctx;
};

struct pl_proof {
    unsigned n;
    struct pl_hash hash[PL_PROOF_MAX];
};

/* The frontier of the first `size` leaves, and the root over them. */
PL_CHECKED pl_err pl_tree_frontier(struct pl_crypto *c, struct pl_frontier *out,
                                   const struct pl_tiles *t, uint64_t size);
PL_CHECKED pl_err pl_tree_root(struct pl_crypto *c, struct pl_hash *out, const struct pl_tiles *t,
                               uint64_t size);
/* Leaf `index` is in the tree of `size` leaves: RFC 6962 2.1.1. index < size (asserted). */
PL_CHECKED pl_err pl_prove_leaf(struct pl_crypto *c, struct pl_proof *out, const struct pl_tiles *t,
                                uint64_t index, uint64_t size);
/* The tree of `old` leaves is the start of that of `size`: RFC 6962 2.1.2; no hashes when old is 0
 * or size. old <= size (asserted). */
PL_CHECKED pl_err pl_prove_growth(struct pl_crypto *c, struct pl_proof *out,
                                  const struct pl_tiles *t, uint64_t old, uint64_t size);

/* ---- proofs, checked ------------------------------------------------------------------------ */

/* RFC 9162 2.1.3.2 and 2.1.4.2: TREE_PROOF unless the proof has exactly the hashes that it needs
 * and leads to the root; also for an index outside the tree and for an old tree larger than the new
 * one. An old size of 0 needs no root, and a new one of 0 has the root of the empty tree. */
PL_CHECKED pl_err pl_check_leaf(struct pl_crypto *c, const struct pl_proof *p,
                                const struct pl_head *head, uint64_t index,
                                const struct pl_hash *leaf);
PL_CHECKED pl_err pl_check_growth(struct pl_crypto *c, const struct pl_proof *p,
                                  const struct pl_head *old, const struct pl_head *head);

/* A tile by its place: path and name of C2SP tlog-tiles. */
enum { PL_TILE_ENTRIES = PL_TILE_LEVELS, PL_TILE_PATH_MAX = 48 };
struct pl_tile {
    unsigned level; /* PL_TILE_ENTRIES: what level 0 has the hashes of */
    uint64_t index;
    unsigned width; /* 1 to PL_TILE_WIDTH */
};
/* "0/x001/234.p/7", "entries/000": what follows "tile/". TREE_TILE unless it is written so, for a
 * place that a tree can have. */
PL_CHECKED pl_err pl_tile_read(struct pl_tile *out, struct pl_span path);
void pl_tile_write(struct pl_wr *w, const struct pl_tile *tile);
/* How many hashes (or entries) a tree of `size` leaves has there, 0 to PL_TILE_WIDTH. */
unsigned pl_tile_has(unsigned level, uint64_t index, uint64_t size);
/* Is `row` all that the tree with this frontier has at level and index? Each tile above it is read
 * and must hold what the one below says, up to the frontier. TREE_PROOF. */
PL_CHECKED pl_err pl_check_tile(struct pl_crypto *c, const struct pl_frontier *f,
                                const struct pl_tiles *t, const struct pl_tile *tile,
                                const struct pl_hash *row);

/* ---- what the public sees, and when --------------------------------------------------------- */

/* Public heads are cut at a fixed cadence, and each adds 64, 128, 256, ... leaves: real ones, and
 * blank ones for the rest, which look the same from outside. So a vault where nothing happened, and
 * one that released fifty shares, show the same; of a busier one only the power of two is seen. */
enum { PL_CUT_EVERY_S = 10, PL_CUT_LEAVES = 64 };

/* How many blank leaves complete a public cut, with `size` leaves in the log: at least one.
 * last_size: of the public cut before. */
uint64_t pl_cut_blanks(uint64_t last_size, uint64_t size);

#endif
