#include "integrations/locksmith/derive.h"
#include "integrations/locksmith/primitives.h"

#include <string.h>

enum { WORDS = 2048, OPENPGP_PURPOSE = 7366512 };
#define HARDENED 0x80000000u

static const char words[WORDS][PL_LS_WORD_BYTES] = {
#include "integrations/locksmith/bip39_english.inc"
};

void pl_ls_node_wipe(struct pl_ls_node *node) { pl_wipe(node, sizeof(*node)); }

static bool parse_step(struct pl_span *text, uint32_t *out)
{
    size_t n = 0;
    uint64_t index = 0;
    if (!pl_ls_skip(text, "/"))
        return false;
    while (n < text->n && text->p[n] >= '0' && text->p[n] <= '9')
        n++;
    if (pl_undecimal(&index, pl_span(text->p, n)) != PL_OK || index >= HARDENED)
        return false;
    *out = (uint32_t)index;
    *text = pl_span(text->p + n, text->n - n);
    return pl_ls_skip(text, "'") || pl_ls_skip(text, "h") || pl_ls_skip(text, "H");
}

pl_err pl_ls_path_parse(struct pl_ls_path *out, struct pl_span text)
{
    *out = (struct pl_ls_path){0};
    PL_LS_REQUIRE(pl_ls_skip(&text, "m") && text.n, DERIVE_PATH,
                  "it must begin with m and have at least one step");
    for (; text.n; out->depth++) {
        PL_LS_REQUIRE(out->depth < PL_LS_PATH_DEPTH, DERIVE_PATH, "it has more than %d steps",
                      PL_LS_PATH_DEPTH);
        PL_LS_REQUIRE(parse_step(&text, &out->index[out->depth]), DERIVE_PATH,
                      "step %zu must be a number below 2^31, followed by ' or h", out->depth + 1);
    }
    return PL_OK;
}

bool pl_ls_path_within(const struct pl_ls_path *path, const struct pl_ls_path *ancestor)
{
    return path->depth >= ancestor->depth &&
           memcmp(path->index, ancestor->index, ancestor->depth * sizeof(*path->index)) == 0;
}

/* Reads the whole list, so that the memory access pattern does not reveal the index. */
void pl_ls_word(uint8_t out[static PL_LS_WORD_BYTES], uint32_t index)
{
    memset(out, 0, PL_LS_WORD_BYTES);
    for (uint32_t i = 0; i < WORDS; i++) {
        uint8_t mask = (uint8_t)pl_ct_mask(((i ^ index) - 1) >> 31);
        for (size_t j = 0; j < PL_LS_WORD_BYTES; j++)
            out[j] |= (uint8_t)words[i][j] & mask;
    }
}

/* The length of the word is observable, as it is in every implementation of BIP-39. */
static void append_word(struct pl_wr *out, uint32_t index)
{
    uint8_t word[PL_LS_WORD_BYTES];
    pl_ls_word(word, index);
    pl_wr_str(out, (const char *)word);
    pl_wipe(word, sizeof(word));
}

void pl_ls_mnemonic(struct pl_wr *out, const uint8_t root[static PL_LS_ROOT_BYTES])
{
    uint8_t bits[PL_LS_ROOT_BYTES + 32]; /* the root, then its checksum */
    const struct pl_span entropy = pl_span(root, PL_LS_ROOT_BYTES);
    memcpy(bits, root, PL_LS_ROOT_BYTES);
    pl_ls_sha256(bits + PL_LS_ROOT_BYTES, &entropy, 1);
    for (size_t at = 0; at < (size_t)24 * 11; at += 11) {
        const uint8_t *p = bits + at / 8;
        uint32_t window = (uint32_t)p[0] << 16 | (uint32_t)p[1] << 8 | p[2];
        if (at)
            pl_wr_u8(out, ' ');
        append_word(out, window >> (13 - at % 8) & (WORDS - 1));
    }
    pl_wipe(bits, sizeof(bits));
}

pl_err pl_ls_bip39_seed(uint8_t out[static 64], const uint8_t root[static PL_LS_ROOT_BYTES])
{
    uint8_t text[PL_LS_MNEMONIC_MAX];
    struct pl_wr mnemonic = pl_wr_fixed(text, sizeof(text));
    pl_ls_mnemonic(&mnemonic, root);
    pl_err e = pl_ls_pbkdf2_sha512(out, pl_wr_span(&mnemonic), PL_LIT("mnemonic"), 2048);
    pl_wipe(text, sizeof(text));
    return e;
}

static void node_from_hmac(struct pl_ls_node *out, struct pl_span key, struct pl_span message)
{
    uint8_t both[64];
    pl_ls_hmac_sha512(both, key, message);
    memcpy(out->key, both, 32);
    memcpy(out->chain_code, both + 32, 32);
    pl_wipe(both, sizeof(both));
}

void pl_ls_master(struct pl_ls_node *out, struct pl_span seed)
{
    node_from_hmac(out, PL_LIT("ed25519 seed"), seed);
}

void pl_ls_child(struct pl_ls_node *node, uint32_t index)
{
    uint8_t message[1 + 32 + 4];
    struct pl_wr w = pl_wr_fixed(message, sizeof(message));
    pl_wr_u8(&w, 0);
    pl_wr_bytes(&w, PL_ARR(node->key));
    pl_wr_be32(&w, index | HARDENED);
    node_from_hmac(node, PL_ARR(node->chain_code), PL_ARR(message));
    pl_wipe(message, sizeof(message));
}

void pl_ls_descend(struct pl_ls_node *node, const struct pl_ls_path *path, size_t from)
{
    for (size_t i = from; i < path->depth; i++)
        pl_ls_child(node, path->index[i]);
}

static void openpgp_account(struct pl_ls_node *out, struct pl_span seed)
{
    pl_ls_master(out, seed);
    pl_ls_child(out, OPENPGP_PURPOSE);
    pl_ls_child(out, 0);
}

pl_err pl_ls_quorum_node(struct pl_ls_node *out, const uint8_t root[static PL_LS_ROOT_BYTES])
{
    uint8_t seed[64];
    pl_err e = pl_ls_bip39_seed(seed, root);
    if (e == PL_OK)
        openpgp_account(out, PL_ARR(seed));
    pl_wipe(seed, sizeof(seed));
    return e;
}

void pl_ls_signer_node(struct pl_ls_node *out, const uint8_t root[static PL_LS_ROOT_BYTES])
{
    openpgp_account(out, pl_span(root, PL_LS_ROOT_BYTES));
}
