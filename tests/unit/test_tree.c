/* The log's Merkle tree against RFC 6962's own definitions, written here as it has them, and the
 * values that every implementation of it is tried with. */
#include "test.h"
#include "grown_tree.h"
#include "ledger/internal.h"
#include "ledger/chained.h"

#include <stdlib.h>
#include <stdio.h>
#include <string.h>

enum { MANY = 300 };
static struct pl_crypto *c;
static struct grown_tree g; /* of MANY leaves */

static bool begin(void)
{
    return c || (CHECK_OK(pl_crypto_new(&c)) && CHECK(grown_tree(&g, c, "", MANY)));
}

/* ---- RFC 6962 2.1, as written ---- */

static struct pl_hash hash2(const struct pl_hash *l, const struct pl_hash *r)
{
    struct pl_hash out;
    const struct pl_span part[] = {PL_LIT("\x01"), PL_ARR(l->v), PL_ARR(r->v)};
    if (pl_sha256(c, out.v, part, 3) != PL_OK)
        abort();
    return out;
}

static uint64_t largest_power_below(uint64_t n)
{
    uint64_t k = 1;
    for (uint64_t i = 1; i < n; i *= 2)
        k = i;
    return k;
}

static struct pl_hash mth(const struct pl_hash *d, uint64_t n)
{
    if (n == 1)
        return d[0];
    uint64_t k = largest_power_below(n);
    struct pl_hash l = mth(d, k), r = mth(d + k, n - k);
    return hash2(&l, &r);
}

static void path(struct pl_proof *out, uint64_t m, const struct pl_hash *d, uint64_t n)
{
    if (n == 1)
        return;
    uint64_t k = largest_power_below(n);
    if (m < k)
        path(out, m, d, k);
    else
        path(out, m - k, d + k, n - k);
    out->hash[out->n++] = m < k ? mth(d + k, n - k) : mth(d, k);
}

static void subproof(struct pl_proof *out, uint64_t m, const struct pl_hash *d, uint64_t n, bool b)
{
    if (m == n && b)
        return;
    if (m == n) {
        out->hash[out->n++] = mth(d, n);
        return;
    }
    uint64_t k = largest_power_below(n);
    if (m <= k)
        subproof(out, m, d, k, b);
    else
        subproof(out, m - k, d + k, n - k, false);
    out->hash[out->n++] = m <= k ? mth(d + k, n - k) : mth(d, k);
}

static bool same(const struct pl_proof *a, const struct pl_proof *b)
{
    return a->n == b->n && memcmp(a->hash, b->hash, a->n * sizeof(*a->hash)) == 0;
}

TEST(roots_are_those_of_the_definition)
{
    struct pl_frontier f = {0};
    struct pl_tile_hashes made;
    struct pl_hash root, want;
    NEED(begin());
    for (uint64_t n = 1; n <= MANY; n++) {
        NEED(CHECK_OK(pl_frontier_add(c, &f, &made, &g.level[0][n - 1])));
        want = mth(g.level[0], n);
        NEED(CHECK_OK(pl_frontier_root(c, &root, &f)) && CHECK(pl_hash_eq(&root, &want)));
        NEED(CHECK_OK(pl_tree_root(c, &root, &g.tiles, n)) && CHECK(pl_hash_eq(&root, &want)));
        NEED(CHECK(made.levels == (n % 256 ? 1 : 2)));
    }
}

/* Every entry of every tree up to 160 leaves, then those beside the powers of two. */
static bool worth(uint64_t m, uint64_t n)
{
    return n <= 160 || n - m <= 2 || m <= 2 || (m & (m - 1)) == 0 || (m & (m + 1)) == 0;
}

static bool gives_whole_receipt(const struct pl_leaf_chain *chain, uint64_t index)
{
    struct pl_wr got PL_CLEANUP(pl_wr_free) = pl_wr_heap(4096);
    struct pl_wr want PL_CLEANUP(pl_wr_free) = pl_wr_heap(4096);
    struct pl_proof proof = {0};
    path(&proof, index, g.level[0], chain->head.size);
    pl_receipt_write(&want, index, &proof, PL_LIT("note"));
    pl_chain_write_receipt(&got, chain, PL_LIT("note"));
    return pl_span_eq(pl_wr_span(&got), pl_wr_span(&want));
}

/* Takes a copy of the chain, since a refusal ends it. */
static bool is_refused(struct pl_leaf_chain chain, const struct pl_proof *p, uint64_t index,
                       const struct pl_hash *leaf)
{
    return pl_err_code(pl_chain_check_leaf(c, &chain, p, index, leaf)) == PL_E_TREE_PROOF;
}

static bool refuses_spoiled(const struct pl_leaf_chain *chain, const struct pl_proof *good,
                            uint64_t index)
{
    const struct pl_hash *leaf = &g.level[0][index];
    struct pl_proof p = *good;
    bool refused = is_refused(*chain, &p, index, &g.level[0][(index + 1) % MANY]) &&
                   is_refused(*chain, &p, index + 1, leaf) &&
                   is_refused(*chain, &p, index - 1, leaf);
    for (unsigned i = 0; i < p.n; i++) {
        p.hash[i].v[i] ^= 1;
        refused &= is_refused(*chain, &p, index, leaf);
        p.hash[i].v[i] ^= 1;
    }
    p.n = good->n + 1;
    refused &= is_refused(*chain, &p, index, leaf);
    p.n = good->n - 1;
    return refused && (good->n == 0 || is_refused(*chain, &p, index, leaf));
}

TEST(chained_proofs_give_whole_receipts_and_cannot_be_spoiled)
{
    struct pl_proof p = {0};
    NEED(begin());
    for (uint64_t n = 1; n <= MANY; n += n < 20 ? 1 : 70)
        for (uint64_t stride = 1; stride < 40; stride += stride / 2 + 1) {
            struct pl_leaf_chain chain = {.head = grown_tree_head(&g, n)};
            for (uint64_t index = stride - 1; index < n; index += 1 + index % stride) {
                const struct pl_hash *leaf = &g.level[0][index];
                NEED(CHECK_OK(pl_chain_prove_leaf(c, &p, &g.tiles, &chain, index)));
                NEED(CHECK(refuses_spoiled(&chain, &p, index)));
                NEED(CHECK_OK(pl_chain_check_leaf(c, &chain, &p, index, leaf)));
                NEED(CHECK(gives_whole_receipt(&chain, index)));
                NEED(CHECK(is_refused(chain, &p, index, leaf))); /* the same leaf again */
            }
        }
}

TEST(every_entry_is_proved)
{
    struct pl_proof p, want;
    NEED(begin());
    const struct pl_hash *leaf = g.level[0];
    for (uint64_t n = 1; n <= MANY; n++) {
        struct pl_head head = grown_tree_head(&g, n);
        for (uint64_t m = 0; m < n; m++) {
            if (!worth(m, n))
                continue;
            want.n = 0;
            path(&want, m, leaf, n);
            NEED(CHECK_OK(pl_prove_leaf(c, &p, &g.tiles, m, n)) && CHECK(same(&p, &want)));
            NEED(CHECK_OK(pl_check_leaf(c, &p, &head, m, &leaf[m])));
            NEED(CHECK_ERR(pl_check_leaf(c, &p, &head, m, &leaf[(m + 1) % MANY]), TREE_PROOF));
            NEED(n == 1 || CHECK_ERR(pl_check_leaf(c, &p, &head, m ^ 1, &leaf[m]), TREE_PROOF));
        }
    }
}

TEST(every_growth_is_proved)
{
    struct pl_proof p, want;
    NEED(begin());
    for (uint64_t n = 0; n <= MANY; n++) {
        struct pl_head head = grown_tree_head(&g, n);
        for (uint64_t m = 0; m <= n; m++) {
            if (!worth(m, n))
                continue;
            struct pl_head old = grown_tree_head(&g, m);
            want.n = 0;
            if (m > 0)
                subproof(&want, m, g.level[0], n, true);
            NEED(CHECK_OK(pl_prove_growth(c, &p, &g.tiles, m, n)) && CHECK(same(&p, &want)));
            NEED(CHECK_OK(pl_check_growth(c, &p, &old, &head)));
            if (m > 0 && m < n) {
                struct pl_frontier f;
                NEED(CHECK_OK(pl_tree_frontier(c, &f, &g.tiles, m)));
                NEED(CHECK_OK(pl_prove_growth_from(c, &p, &g.tiles, &f, n)) &&
                     CHECK(same(&p, &want)));
            }
            old.root.v[31] ^= 1;
            NEED(m == 0 || CHECK_ERR(pl_check_growth(c, &p, &old, &head), TREE_PROOF));
        }
    }
}

/* ---- what must not pass ---- */

/* Every hash, and the number of them, matters. */
static void spoil(const struct pl_proof *good, pl_err (*check)(const struct pl_proof *p))
{
    struct pl_proof p = *good;
    NEED(CHECK_OK(check(&p)));
    for (unsigned i = 0; i < p.n; i++) {
        p.hash[i].v[i % 32] ^= 0x10;
        CHECK_ERR(check(&p), TREE_PROOF);
        p = *good;
    }
    p.n--;
    CHECK_ERR(check(&p), TREE_PROOF);
    p.n = good->n + 1;
    p.hash[good->n] = p.hash[0];
    CHECK_ERR(check(&p), TREE_PROOF);
}

static pl_err leaf_77_of_200(const struct pl_proof *p)
{
    struct pl_head head = grown_tree_head(&g, 200);
    return pl_check_leaf(c, p, &head, 77, &g.level[0][77]);
}

static pl_err from_77_to_200(const struct pl_proof *p)
{
    struct pl_head old = grown_tree_head(&g, 77), head = grown_tree_head(&g, 200);
    return pl_check_growth(c, p, &old, &head);
}

TEST(a_spoiled_proof_proves_nothing)
{
    struct pl_proof p;
    NEED(begin());
    CHECK_OK(pl_prove_leaf(c, &p, &g.tiles, 77, 200));
    spoil(&p, leaf_77_of_200);
    CHECK_OK(pl_prove_growth(c, &p, &g.tiles, 77, 200));
    spoil(&p, from_77_to_200);
}

TEST(another_history_is_no_growth)
{
    struct grown_tree other;
    struct pl_proof p;
    NEED(begin() && CHECK(grown_tree(&other, c, "other", MANY)));
    for (uint64_t m = 1; m <= MANY; m += 13) {
        struct pl_head old = grown_tree_head(&g, m), head = grown_tree_head(&other, MANY);
        CHECK_OK(pl_prove_growth(c, &p, &other.tiles, m, MANY));
        CHECK_ERR(pl_check_growth(c, &p, &old, &head), TREE_PROOF);
        CHECK_OK(pl_prove_growth(c, &p, &g.tiles, m, MANY));
        CHECK_ERR(pl_check_growth(c, &p, &old, &head), TREE_PROOF);
    }
    grown_tree_free(&other);
}

TEST(sizes_out_of_range)
{
    struct pl_proof p = {.n = 0};
    NEED(begin());
    struct pl_head small = grown_tree_head(&g, 5), large = grown_tree_head(&g, 9);
    struct pl_head none = grown_tree_head(&g, 0), wrong = {.size = 0}, huge = {.size = UINT64_MAX};
    CHECK_ERR(pl_check_leaf(c, &p, &small, 5, &g.level[0][5]), TREE_PROOF);
    CHECK_ERR(pl_check_leaf(c, &p, &none, 0, &g.level[0][0]), TREE_PROOF);
    CHECK_ERR(pl_check_leaf(c, &p, &huge, 0, &g.level[0][0]), TREE_PROOF);
    CHECK_ERR(pl_check_growth(c, &p, &large, &small), TREE_PROOF);
    CHECK_ERR(pl_check_growth(c, &p, &small, &huge), TREE_PROOF);
    CHECK_OK(pl_check_growth(c, &p, &none, &none));
    CHECK_OK(pl_check_growth(c, &p, &wrong, &large)); /* nothing was kept: no root to compare */
    CHECK_ERR(pl_check_growth(c, &p, &none, &wrong), TREE_PROOF);
    p.n = 1;
    CHECK_ERR(pl_check_growth(c, &p, &none, &large), TREE_PROOF);
}

/* Whoever could show a node as a leaf, or a leaf as a node, could prove what was never logged. */
TEST(a_node_is_no_leaf)
{
    struct pl_hash leaf, bare;
    uint8_t both[65] = {1}; /* what a node is the hash of */
    NEED(begin());
    struct pl_head two = grown_tree_head(&g, 2);
    memcpy(both + 1, g.level[0], 64);
    CHECK_OK(pl_leaf_hash(c, &leaf, PL_ARR(both)));
    CHECK_OK(pl_sha256_one(c, bare.v, pl_span(both + 1, 64)));
    CHECK(!pl_hash_eq(&leaf, &two.root) && !pl_hash_eq(&bare, &two.root));
}

/* ---- values that other implementations give ---- */

static const char *const ct_leaf[] = {"",
                                      "00",
                                      "10",
                                      "2021",
                                      "3031",
                                      "40414243",
                                      "5051525354555657",
                                      "606162636465666768696a6b6c6d6e6f"};
static const char *const ct_root[] = {
    "6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d",
    "fac54203e7cc696cf0dfcb42c92a1d9dbaf70ad9e621f4bd8d98662f00e3c125",
    "aeb6bcfe274b70a14fb067a5e5578264db0fa9b51af5e0ba159158f329e06e77",
    "d37ee418976dd95753c1c73862b9398fa2a2cf9b4ff0fdfe8b30cd95209614b7",
    "4e3bbb1f7b478dcfe71fb631631519a3bca12c9aefca1612bfce4c13a86264d4",
    "76e67dadbcdf1e10e1b74ddc608abd2f98dfb16fbce75277b5232a127f2087ef",
    "ddb89be403809e325750d3d263cd78929c2942b7942a34b77e122c9594a74c8c",
    "5dc9da79a70659a9ad559cb701ded9a2ab9d823aad2f4960cfe370eff4604328"};

TEST(certificate_transparency_vectors)
{
    struct pl_frontier f = {0};
    struct pl_tile_hashes made;
    struct pl_hash leaf[8], root;
    struct pl_proof p = {.n = 0};
    NEED(begin());
    CHECK_OK(pl_frontier_root(c, &root, &f));
    CHECK_BYTES(PL_ARR(root.v),
                test_hex("e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"));
    for (unsigned i = 0; i < 8; i++) {
        CHECK_OK(pl_leaf_hash(c, &leaf[i], test_hex(ct_leaf[i])));
        CHECK_OK(pl_frontier_add(c, &f, &made, &leaf[i]));
        CHECK_OK(pl_frontier_root(c, &root, &f));
        CHECK_BYTES(PL_ARR(root.v), test_hex(ct_root[i]));
    }
    static const char *const growth[] = {
        "0ebc5d3437fbe2db158b9f126a1d118e308181031d0a949f8dededebc558ef6a",
        "ca854ea128ed050b41b35ffc1b87b8eb2bde461e9e3b5596ece6b9d5975a0ae0",
        "d37ee418976dd95753c1c73862b9398fa2a2cf9b4ff0fdfe8b30cd95209614b7"};
    struct pl_head six = {.size = 6}, eight = {8, root};
    memcpy(six.root.v, test_hex(ct_root[5]).p, 32);
    for (p.n = 0; p.n < 3; p.n++)
        memcpy(p.hash[p.n].v, test_hex(growth[p.n]).p, 32);
    CHECK_OK(pl_check_growth(c, &p, &six, &eight));
}

TEST(three_levels_of_tiles)
{
    enum { SIZE = 66000 };
    struct grown_tree big;
    struct pl_proof p;
    struct pl_hash leaf;
    NEED(begin() && CHECK(grown_tree(&big, c, "big", SIZE)));
    CHECK(big.have[0] == SIZE && big.have[1] == SIZE / 256 && big.have[2] == 1);
    struct pl_head head = grown_tree_head(&big, SIZE);
    CHECK(big.frontier.size == SIZE);
    struct pl_hash root;
    CHECK_OK(pl_frontier_root(c, &root, &big.frontier));
    CHECK(pl_hash_eq(&root, &head.root));
    static const uint64_t some[] = {0, 255, 256, 511, 12345, 65535, 65536, 65792, SIZE - 1};
    for (size_t i = 0; i < sizeof(some) / sizeof(*some); i++) {
        struct pl_head old = grown_tree_head(&big, some[i]);
        CHECK(grown_tree_leaf(&big, &leaf, "big", some[i]));
        CHECK_OK(pl_prove_leaf(c, &p, &big.tiles, some[i], SIZE));
        CHECK_OK(pl_check_leaf(c, &p, &head, some[i], &leaf));
        CHECK_OK(pl_prove_growth(c, &p, &big.tiles, some[i], SIZE));
        CHECK_OK(pl_check_growth(c, &p, &old, &head));
    }
    grown_tree_free(&big);
}

/* ---- tiles by themselves ---- */

TEST(a_tile_has_one_name)
{
    static const struct {
        const char *name;
        struct pl_tile tile;
    } good[] = {
        {"0/000", {0, 0, 256}},
        {"0/x001/x234/067", {0, 1234067, 256}},
        {"1/x273/000.p/7", {1, 273000, 7}},
        {"7/000.p/255", {7, 0, 255}},
        {"entries/x001/000.p/1", {PL_TILE_ENTRIES, 1000, 1}},
    };
    static const char *const bad[] = {
        "",
        "0",
        "0/",
        "0/00",
        "0/0000",
        "00/000",
        "8/000",
        "-1/000",
        "entry/000",
        "0/x000/001",
        "0/001/000",
        "0/x001/000/",
        "0/000.p/0",
        "0/000.p/256",
        "0/000.p/01",
        "0/000.p/",
        "0/000.p/1/",
        "0/x1/000",
        "0/x001x/000",
        "0/00a",
        "0/000 ",
        "0/x001",
        "0/000.p/-1",
        "entries/x/000",
        "0/x004/x611/x686/x018/x427/x387/904",
    };
    for (size_t i = 0; i < sizeof(good) / sizeof(*good); i++) {
        struct pl_tile t;
        uint8_t mem[PL_TILE_PATH_MAX];
        struct pl_wr w = pl_wr_fixed(mem, sizeof(mem));
        CHECK_OK(pl_tile_read(&t, pl_span_str(good[i].name)));
        CHECK(t.level == good[i].tile.level && t.index == good[i].tile.index &&
              t.width == good[i].tile.width);
        pl_tile_write(&w, &t);
        CHECK_BYTES(pl_wr_span(&w), pl_span_str(good[i].name));
    }
    for (size_t i = 0; i < sizeof(bad) / sizeof(*bad); i++) {
        struct pl_tile t;
        if (!CHECK_ERR(pl_tile_read(&t, pl_span_str(bad[i])), TREE_TILE))
            printf("# %s\n", bad[i]);
        CHECK(t.width == 0);
    }
}

/* Every tile of trees of many sizes is theirs; with any hash changed, here or above, it is not. */
TEST(a_tile_is_checked_up_to_the_frontier)
{
    struct grown_tree big;
    static const uint64_t sizes[] = {1, 255, 256, 257, 700, 65535, 65536, 65537, 66000};
    NEED(begin());
    for (size_t s = 0; s < sizeof(sizes) / sizeof(*sizes); s++) {
        NEED(CHECK(grown_tree(&big, c, "tiles", sizes[s])));
        for (unsigned l = 0; l < GROWN_LEVELS; l++)
            for (uint64_t i = 0; pl_tile_has(l, i, sizes[s]); i += l || i > 2 ? 253 : 1) {
                const struct pl_tile t = {l, i, 1};
                struct pl_hash *row = big.level[l] + i * 256;
                unsigned n = pl_tile_has(l, i, sizes[s]);
                CHECK_OK(pl_check_tile(c, &big.frontier, &big.tiles, &t, row));
                row[n - 1].v[31] ^= 1;
                CHECK_ERR(pl_check_tile(c, &big.frontier, &big.tiles, &t, row), TREE_PROOF);
                row[n - 1].v[31] ^= 1;
                if (n < 256)
                    continue;
                big.level[l + 1][i].v[0] ^= 1;
                CHECK_ERR(pl_check_tile(c, &big.frontier, &big.tiles, &t, row), TREE_PROOF);
                big.level[l + 1][i].v[0] ^= 1;
            }
        const struct pl_tile none = {0, sizes[s], 1};
        CHECK_ERR(pl_check_tile(c, &big.frontier, &big.tiles, &none, big.level[0]), TREE_PROOF);
        grown_tree_free(&big);
    }
}

/* ---- what the public sees ---- */

TEST(a_cut_shows_no_more_than_a_power_of_two)
{
    CHECK(pl_cut_blanks(0, 3) == 61);
    CHECK(pl_cut_blanks(800, 800) == 64); /* nothing happened, and the same is seen */
    for (uint64_t fresh = 0; fresh < 5000; fresh++) {
        uint64_t blanks = pl_cut_blanks(800, 800 + fresh), step = fresh + blanks;
        NEED(CHECK(blanks >= 1 && step >= PL_CUT_LEAVES && (step & (step - 1)) == 0));
        NEED(CHECK(step == PL_CUT_LEAVES || step / 2 <= fresh));
    }
}

TEST_MAIN()
