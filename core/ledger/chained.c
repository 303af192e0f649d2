#include "ledger/chained.h"
#include "ledger/internal.h"

void pl_chain_write_receipt(struct pl_wr *w, const struct pl_leaf_chain *chain, struct pl_span note)
{
    struct pl_proof proof = {.n = chain->steps};
    PL_ASSERT(chain->next > 0);
    for (unsigned i = 0; i < proof.n; i++)
        proof.hash[i] = chain->beside[proof.n - 1 - i];
    pl_receipt_write(w, chain->next - 1, &proof, note);
}

void pl_chained_write(struct pl_wr *w, const struct pl_entry *entry,
                      const uint8_t salt[static PL_SHA256_BYTES], const struct pl_proof *proof)
{
    pl_wr_be64(w, entry->index);
    pl_wr_bytes(w, pl_span(salt, PL_SHA256_BYTES));
    pl_wr_be32(w, (uint32_t)(2 + entry->body.n));
    pl_wr_be16(w, (uint16_t)entry->kind);
    pl_wr_bytes(w, entry->body);
    pl_wr_u8(w, (uint8_t)proof->n);
    pl_wr_bytes(w, pl_span(proof->hash, proof->n * sizeof(*proof->hash)));
}

pl_err pl_chained_read(struct pl_crypto *c, struct pl_chained_entry *out,
                       struct pl_leaf_chain *chain, struct pl_rd *r)
{
    uint8_t commitment[PL_SHA256_BYTES];
    struct pl_hash leaf;
    struct pl_proof proof;
    out->index = pl_rd_be64(r);
    pl_rd_copy(r, out->salt, sizeof(out->salt));
    out->payload = pl_rd_vec(r, 2 + PL_ENTRY_BODY_MAX);
    proof.n = pl_rd_u8(r);
    PL_REQUIRE(out->payload.n >= 2 && proof.n <= PL_PROOF_MAX, RECEIPT_FORM);
    pl_rd_copy(r, (uint8_t *)proof.hash, proof.n * sizeof(struct pl_hash));
    PL_REQUIRE(!r->bad, RECEIPT_FORM);
    PL_TRY(pl_sha256(c, commitment, (struct pl_span[]){PL_ARR(out->salt), out->payload}, 2));
    PL_TRY(pl_leaf_hash(c, &leaf, PL_ARR(commitment)));
    return pl_chain_check_leaf(c, chain, &proof, out->index, &leaf);
}
