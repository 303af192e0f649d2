#include "ledger/chained.h"
#include "ledger/internal.h"

bool pl_hash_eq(const struct pl_hash *a, const struct pl_hash *b)
{
    return memcmp(a, b, sizeof(*a)) == 0;
}

pl_err pl_leaf_hash(struct pl_crypto *c, struct pl_hash *out, struct pl_span data)
{
    static const uint8_t zero = 0;
    const struct pl_span part[] = {{&zero, 1}, data};
    return pl_sha256(c, out->v, part, 2);
}

/* out may be left or right. */
static pl_err node(struct pl_crypto *c, struct pl_hash *out, const struct pl_hash *left,
                   const struct pl_hash *right)
{
    static const uint8_t one = 1;
    const struct pl_span part[] = {{&one, 1}, PL_ARR(left->v), PL_ARR(right->v)};
    return pl_sha256(c, out->v, part, 3);
}

/* ---- growing -------------------------------------------------------------------------------- */

pl_err pl_frontier_add(struct pl_crypto *c, struct pl_frontier *f, struct pl_tile_hashes *out,
                       const struct pl_hash *leaf)
{
    PL_ASSERT(f->size < PL_TREE_MAX);
    struct pl_hash at = *leaf;
    unsigned h = 0;
    out->made[0] = at;
    for (; f->size >> h & 1; h++) {
        PL_TRY(node(c, &at, &f->peak[h], &at));
        if ((h + 1) % PL_TILE_HEIGHT == 0)
            out->made[(h + 1) / PL_TILE_HEIGHT] = at;
    }
    out->levels = h / PL_TILE_HEIGHT + 1;
    f->peak[h] = at;
    f->size++;
    return PL_OK;
}

pl_err pl_frontier_root(struct pl_crypto *c, struct pl_hash *out, const struct pl_frontier *f)
{
    bool some = false;
    if (f->size == 0)
        return pl_sha256(c, out->v, NULL, 0);
    for (unsigned h = 0; f->size >> h; h++) {
        if (!(f->size >> h & 1))
            continue;
        if (some)
            PL_TRY(node(c, out, &f->peak[h], out));
        else
            *out = f->peak[h];
        some = true;
    }
    return PL_OK;
}

/* ---- proofs --------------------------------------------------------------------------------- */

struct range {
    uint64_t from, to;
};

pl_err pl_fold(struct pl_crypto *c, struct pl_hash *row, size_t n)
{
    for (; n > 1; n /= 2)
        for (size_t i = 0; i < n / 2; i++)
            PL_TRY(node(c, &row[i], &row[2 * i], &row[2 * i + 1]));
    return PL_OK;
}

/* The frontier of a range that is a node of some tree: it begins at a multiple of the largest power
 * of two in its length. A full subtree comes from one tile. */
static pl_err range_frontier(struct pl_crypto *c, struct pl_frontier *f, const struct pl_tiles *t,
                             struct range r)
{
    struct pl_hash row[PL_TILE_WIDTH / 2];
    *f = (struct pl_frontier){.size = r.to - r.from};
    for (unsigned h = PL_TREE_BITS + 1; h-- > 0;) {
        if (!(f->size >> h & 1))
            continue;
        unsigned level = h / PL_TILE_HEIGHT, low = level * PL_TILE_HEIGHT;
        size_t n = (size_t)1 << (h - low);
        PL_TRY(t->read(t->ctx, row, n, level, r.from >> low));
        PL_TRY(pl_fold(c, row, n));
        f->peak[h] = row[0];
        r.from += UINT64_C(1) << h;
    }
    return PL_OK;
}

static pl_err range_root(struct pl_crypto *c, struct pl_hash *out, const struct pl_tiles *t,
                         struct range r)
{
    struct pl_frontier f;
    PL_TRY(range_frontier(c, &f, t, r));
    return pl_frontier_root(c, out, &f);
}

pl_err pl_tree_frontier(struct pl_crypto *c, struct pl_frontier *out, const struct pl_tiles *t,
                        uint64_t size)
{
    return range_frontier(c, out, t, (struct range){0, size});
}

pl_err pl_tree_root(struct pl_crypto *c, struct pl_hash *out, const struct pl_tiles *t,
                    uint64_t size)
{
    return range_root(c, out, t, (struct range){0, size});
}

/* From the root of a tree down to the node that ends at leaf `end`: to that leaf itself, or to the
 * first such node. Every step goes into the left or the right half, and passes by the other. */
struct way {
    struct range at;
    unsigned n;
    struct range beside[PL_TREE_BITS];
};

static void find_way(struct way *w, uint64_t end, uint64_t size, bool to_leaf)
{
    *w = (struct way){.at = {0, size}};
    while (to_leaf ? w->at.to - w->at.from > 1 : w->at.to != end) {
        uint64_t half = 1;
        while (half < w->at.to - w->at.from - half)
            half *= 2;
        const struct range left = {w->at.from, w->at.from + half}, right = {left.to, w->at.to};
        w->at = end <= left.to ? left : right;
        w->beside[w->n++] = end <= left.to ? right : left;
    }
}

/* From the bottom up, as RFC 6962 orders them. */
static pl_err prove(struct pl_crypto *c, struct pl_proof *out, const struct pl_tiles *t,
                    const struct way *w)
{
    for (unsigned i = w->n; i-- > 0;)
        PL_TRY(range_root(c, &out->hash[out->n++], t, w->beside[i]));
    return PL_OK;
}

pl_err pl_prove_leaf(struct pl_crypto *c, struct pl_proof *out, const struct pl_tiles *t,
                     uint64_t index, uint64_t size)
{
    struct way w;
    PL_ASSERT(index < size && size <= PL_TREE_MAX);
    find_way(&w, index + 1, size, true);
    out->n = 0;
    return prove(c, out, t, &w);
}

pl_err pl_prove_growth(struct pl_crypto *c, struct pl_proof *out, const struct pl_tiles *t,
                       uint64_t old, uint64_t size)
{
    struct way w;
    PL_ASSERT(old <= size && size <= PL_TREE_MAX);
    out->n = 0;
    if (old == 0)
        return PL_OK;
    find_way(&w, old, size, false);
    if (w.at.from > 0)
        PL_TRY(range_root(c, &out->hash[out->n++], t, w.at));
    return prove(c, out, t, &w);
}

/* The node at the end of the way and the nodes to its left are the old tree's peaks. */
pl_err pl_prove_growth_from(struct pl_crypto *c, struct pl_proof *out, const struct pl_tiles *t,
                            const struct pl_frontier *old, uint64_t size)
{
    struct way w;
    PL_ASSERT(old->size > 0 && old->size < size && size <= PL_TREE_MAX);
    find_way(&w, old->size, size, false);
    out->n = 0;
    if (w.at.from > 0)
        out->hash[out->n++] = old->peak[__builtin_ctzll(old->size)];
    for (unsigned i = w.n; i-- > 0; out->n++) {
        const struct range r = w.beside[i];
        if (r.to <= old->size)
            out->hash[out->n] = old->peak[__builtin_ctzll(r.to - r.from)];
        else
            PL_TRY(range_root(c, &out->hash[out->n], t, r));
    }
    return PL_OK;
}

/* Up again: *at becomes the root of the whole tree, *old (if given) that of the leaves up to where
 * the way began, of which only what stands to the left is a part. */
static pl_err climb(struct pl_crypto *c, const struct way *w, const struct pl_hash *beside,
                    struct pl_hash *at, struct pl_hash *old)
{
    for (unsigned i = w->n; i-- > 0; beside++) {
        bool left = w->beside[i].from < w->at.from;
        PL_TRY(left ? node(c, at, beside, at) : node(c, at, at, beside));
        if (left && old)
            PL_TRY(node(c, old, beside, old));
    }
    return PL_OK;
}

pl_err pl_check_leaf(struct pl_crypto *c, const struct pl_proof *p, const struct pl_head *head,
                     uint64_t index, const struct pl_hash *leaf)
{
    struct way w;
    struct pl_hash at = *leaf;
    PL_REQUIRE(index < head->size && head->size <= PL_TREE_MAX, TREE_PROOF);
    find_way(&w, index + 1, head->size, true);
    PL_REQUIRE(p->n == w.n, TREE_PROOF);
    PL_TRY(climb(c, &w, p->hash, &at, NULL));
    PL_REQUIRE(pl_hash_eq(&at, &head->root), TREE_PROOF);
    return PL_OK;
}

/* Finds the way to a later leaf than the chain's, and returns how many of its steps lead to nodes
 * that the chain has. The last of those steps passes by the chain's leaf. */
static unsigned find_branch(struct way *w, const struct pl_leaf_chain *chain, uint64_t index)
{
    unsigned shared = 0;
    find_way(w, index + 1, chain->head.size, true);
    if (chain->next == 0)
        return 0;
    while (chain->next <= w->beside[shared].from || chain->next > w->beside[shared].to)
        shared++;
    return shared + 1;
}

pl_err pl_chain_prove_leaf(struct pl_crypto *c, struct pl_proof *out, const struct pl_tiles *t,
                           const struct pl_leaf_chain *chain, uint64_t index)
{
    struct way w;
    PL_ASSERT(chain->next <= index && index < chain->head.size && chain->head.size <= PL_TREE_MAX);
    const unsigned known = find_branch(&w, chain, index);
    out->n = 0;
    for (unsigned i = w.n; i-- > known;)
        PL_TRY(range_root(c, &out->hash[out->n++], t, w.beside[i]));
    return PL_OK;
}

pl_err pl_chain_check_leaf(struct pl_crypto *c, struct pl_leaf_chain *chain,
                           const struct pl_proof *p, uint64_t index, const struct pl_hash *leaf)
{
    struct way w;
    struct pl_hash at = *leaf, expected = chain->head.root;
    PL_REQUIRE(chain->next <= index && index < chain->head.size && chain->head.size <= PL_TREE_MAX,
               TREE_PROOF);
    const unsigned known = find_branch(&w, chain, index);
    chain->next = UINT64_MAX; /* until this proof has succeeded */
    PL_REQUIRE(p->n == w.n - known, TREE_PROOF);
    if (known) { /* the two ways part at this step, so its node and its sibling change places */
        expected = chain->beside[known - 1];
        chain->beside[known - 1] = chain->on[known - 1];
        chain->on[known - 1] = expected;
    }
    for (unsigned i = w.n; i-- > known;) {
        const struct pl_hash *beside = &p->hash[w.n - 1 - i];
        chain->on[i] = at;
        chain->beside[i] = *beside;
        PL_TRY(w.beside[i].from < index ? node(c, &at, beside, &at) : node(c, &at, &at, beside));
    }
    PL_REQUIRE(pl_hash_eq(&at, &expected), TREE_PROOF);
    chain->steps = w.n;
    chain->next = index + 1;
    return PL_OK;
}

/* Every tree begins with the empty one. Only the root of the empty one is known beforehand. */
static pl_err check_start(struct pl_crypto *c, const struct pl_proof *p, const struct pl_head *head)
{
    struct pl_hash nothing;
    PL_TRY(pl_sha256(c, nothing.v, NULL, 0));
    PL_REQUIRE(p->n == 0 && (head->size > 0 || pl_hash_eq(&nothing, &head->root)), TREE_PROOF);
    return PL_OK;
}

pl_err pl_check_growth(struct pl_crypto *c, const struct pl_proof *p, const struct pl_head *old,
                       const struct pl_head *head)
{
    struct way w;
    PL_REQUIRE(old->size <= head->size && head->size <= PL_TREE_MAX, TREE_PROOF);
    if (old->size == 0)
        return check_start(c, p, head);
    find_way(&w, old->size, head->size, false);
    unsigned first = w.at.from > 0; /* else the old root is itself the first hash */
    PL_REQUIRE(p->n == w.n + first, TREE_PROOF);
    struct pl_hash was = first ? p->hash[0] : old->root, is = was;
    PL_TRY(climb(c, &w, p->hash + first, &is, &was));
    PL_REQUIRE(pl_hash_eq(&was, &old->root) && pl_hash_eq(&is, &head->root), TREE_PROOF);
    return PL_OK;
}

/* ---- cuts ----------------------------------------------------------------------------------- */

uint64_t pl_cut_blanks(uint64_t last_size, uint64_t size)
{
    uint64_t step = PL_CUT_LEAVES, fresh = size - last_size;
    PL_ASSERT(last_size <= size && size < PL_TREE_MAX);
    while (step <= fresh)
        step *= 2;
    return step - fresh;
}
