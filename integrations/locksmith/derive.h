/* From the root secret to keys: BIP-39 (English, empty passphrase), then SLIP-10 for Ed25519.
 * Every output is secret, and the caller wipes it. */
#ifndef PL_LOCKSMITH_DERIVE_H
#define PL_LOCKSMITH_DERIVE_H

#include "integrations/locksmith/util.h"

enum { PL_LS_ROOT_BYTES = 32, PL_LS_PATH_DEPTH = 16 };
enum { PL_LS_WORD_BYTES = 9, PL_LS_MNEMONIC_MAX = 24 * PL_LS_WORD_BYTES };

/* The account whose children are the OpenPGP keys of the quorum. */
#define PL_LS_QUORUM_PATH "m/7366512'/0'"

struct pl_ls_node {
    uint8_t key[32], chain_code[32];
};
void pl_ls_node_wipe(struct pl_ls_node *node);

/* Indices below 2^31. Every step is hardened. */
struct pl_ls_path {
    size_t depth;
    uint32_t index[PL_LS_PATH_DEPTH];
};

/* Parses "m/44'/0'"; h and H may stand for the apostrophe. DERIVE_PATH for "m" alone, a step that
 * is not hardened, or more than PL_LS_PATH_DEPTH steps. */
PL_CHECKED pl_err pl_ls_path_parse(struct pl_ls_path *out, struct pl_span text);
/* True if `path` equals `ancestor` or lies below it. */
bool pl_ls_path_within(const struct pl_ls_path *path, const struct pl_ls_path *ancestor);

/* Gives the word with this index, which is below 2,048, padded with zeros. Constant time. */
void pl_ls_word(uint8_t out[static PL_LS_WORD_BYTES], uint32_t index);
/* Appends the 24 words, separated by spaces. */
void pl_ls_mnemonic(struct pl_wr *out, const uint8_t root[static PL_LS_ROOT_BYTES]);
PL_CHECKED pl_err pl_ls_bip39_seed(uint8_t out[static 64],
                                   const uint8_t root[static PL_LS_ROOT_BYTES]);

void pl_ls_master(struct pl_ls_node *out, struct pl_span seed);
/* Replaces *node by its hardened child. */
void pl_ls_child(struct pl_ls_node *node, uint32_t index);
/* Replaces *node, which is at depth `from` of `path`, by the node at the end of `path`. */
void pl_ls_descend(struct pl_ls_node *node, const struct pl_ls_path *path, size_t from);

/* The node at PL_LS_QUORUM_PATH. */
PL_CHECKED pl_err pl_ls_quorum_node(struct pl_ls_node *out,
                                    const uint8_t root[static PL_LS_ROOT_BYTES]);
/* The account of the shard signer: the same path, with the root itself as the SLIP-10 seed. */
void pl_ls_signer_node(struct pl_ls_node *out, const uint8_t root[static PL_LS_ROOT_BYTES]);

#endif
