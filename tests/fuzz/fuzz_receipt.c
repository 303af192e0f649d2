/* Receipts, chained entries, and policies of logs and witnesses; the first byte says which.
 * Signatures are believed. */
#include "fuzz.h"

#include "ledger/chained.h"

#include <string.h>

static struct pl_crypto *c;

/* A head under nobody's signature is never believed. */
static void policy(struct pl_span in)
{
    static struct pl_log_trust t;
    static const char head[] = "log\n1\nAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=\n\n"
                               "\xe2\x80\x94 x AAAAAAE=\n";
    struct pl_note note;
    struct pl_checkpoint k;
    bool good = pl_trust_read(c, &t, in) == PL_OK;
    FUZZ_CHECK(t.logs <= PL_TRUST_MAX && t.witnesses <= PL_TRUST_MAX &&
               t.nodes <= 2 * PL_TRUST_MAX);
    FUZZ_CHECK(good || (t.logs == 0 && t.nodes == 0));
    for (unsigned i = 0; i < t.nodes; i++) {
        const struct pl_trust_node *n = &t.node[i];
        FUZZ_CHECK(n->name.n > 0 &&
                   (n->group == PL_LOG_TRUST_NONE || (n->group > i && n->group < t.nodes)));
        FUZZ_CHECK(n->least > 0 ? n->least <= i : n->key < t.witnesses);
    }
    FUZZ_CHECK(t.quorum == PL_LOG_TRUST_NONE || t.quorum < t.nodes);
    FUZZ_CHECK(pl_note_read(&note, pl_span_str(head)) == PL_OK);
    FUZZ_CHECK(pl_trust_check(&k, &t, &note) != PL_OK && k.origin.n == 0);
}

/* Trusts the log "log", and the witness "w" in a group of its own. */
static void trust(struct pl_log_trust *out)
{
    static uint8_t mem[512]; /* borrowed by out */
    const uint8_t pub[32] = {7};
    struct pl_note_key k;
    struct pl_wr w = pl_wr_fixed(mem, sizeof(mem));
    FUZZ_CHECK(pl_note_key(c, &k, PL_NOTE_SIGN, PL_LIT("log"), pub) == PL_OK);
    pl_wr_str(&w, "log ");
    pl_note_key_write(&w, &k);
    FUZZ_CHECK(pl_note_key(c, &k, PL_NOTE_COSIGN, PL_LIT("w"), pub) == PL_OK);
    pl_wr_str(&w, "\nwitness w ");
    pl_note_key_write(&w, &k);
    pl_wr_str(&w, "\ngroup g any w\nquorum g\n");
    FUZZ_CHECK(pl_trust_read(c, out, pl_wr_span(&w)) == PL_OK);
}

/* Written again it is the same, but for what nobody signed. What is believed leads from this leaf
 * to the root. */
static void receipt(struct pl_span in)
{
    struct pl_receipt r;
    static struct pl_log_trust t;
    struct pl_hash leaf = {{0}};
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(in.n + 1);
    if (pl_receipt_read(&r, in) != PL_OK)
        return;
    pl_receipt_write(&w, r.index, &r.proof,
                     pl_span(r.note.text.p, r.note.text.n + 1 + r.note.lines.n));
    FUZZ_CHECK(r.extra.p ? w.n == in.n - r.extra.n - 7 : pl_span_eq(pl_wr_span(&w), in));
    if (t.logs == 0)
        trust(&t);
    if (pl_receipt_check(c, &r, &t, &leaf) != PL_OK)
        return;
    leaf.v[0] ^= 1;
    FUZZ_CHECK(pl_receipt_check(c, &r, &t, &leaf) != PL_OK);
}

/* A tree's size and root, and then entries. The receipt of each entry that verifies does so alone.
 */
static void chained(struct pl_span in)
{
    struct pl_rd r = pl_rd(in);
    struct pl_leaf_chain chain = {.head.size = pl_rd_be64(&r)};
    struct pl_chained_entry entry;
    pl_rd_copy(&r, chain.head.root.v, sizeof(chain.head.root.v));
    while (pl_chained_read(c, &entry, &chain, &r) == PL_OK) {
        struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(4096);
        struct pl_receipt whole;
        struct pl_hash commitment, leaf;
        pl_chain_write_receipt(&w, &chain, PL_LIT("text\n\n\xe2\x80\x94 x AAAAAAE=\n"));
        FUZZ_CHECK(pl_receipt_read(&whole, pl_wr_span(&w)) == PL_OK);
        FUZZ_CHECK(pl_sha256(c, commitment.v, (struct pl_span[]){PL_ARR(entry.salt), entry.payload},
                             2) == PL_OK);
        FUZZ_CHECK(pl_leaf_hash(c, &leaf, PL_ARR(commitment.v)) == PL_OK);
        FUZZ_CHECK(pl_check_leaf(c, &whole.proof, &chain.head, whole.index, &leaf) == PL_OK);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (!c)
        FUZZ_CHECK(pl_crypto_new(&c) == PL_OK);
    if (size == 0)
        return 0;
    struct pl_span in = pl_span(data + 1, size - 1);
    if (data[0] == 'c')
        chained(in);
    else if (data[0] & 1)
        policy(in);
    else
        receipt(in);
    return 0;
}
