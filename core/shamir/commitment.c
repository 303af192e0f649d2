#include "shamir/commitment.h"

#include <string.h>

pl_err pl_members(struct pl_crypto *c, uint8_t out[static 32], unsigned k, struct pl_span vault_ids)
{
    const uint8_t least = (uint8_t)k;
    const struct pl_span parts[] = {pl_span(&least, 1), vault_ids};
    return pl_sha256(c, out, parts, 2);
}

pl_err pl_commitment(struct pl_crypto *c, uint8_t out[static 32], struct pl_span link_secret,
                     const struct pl_commit *what)
{
    uint8_t generation[8];
    struct pl_wr w = pl_wr_fixed(generation, sizeof(generation));
    pl_wr_be64(&w, what->generation);
    const struct pl_span parts[] = {
        PL_LIT("pleiad commitment 1"), PL_ARR(what->vault_id), PL_ARR(what->key_id),
        PL_ARR(what->split_id),        PL_ARR(generation),     PL_ARR(what->bound),
        PL_ARR(what->members)};
    return pl_hmac(c, out, link_secret, parts, sizeof(parts) / sizeof(*parts));
}

void pl_split_terms_write(struct pl_wr *out, const struct pl_split_terms *terms)
{
    pl_wr_bytes(out, PL_ARR(terms->link_secret));
    pl_wr_bytes(out, PL_ARR(terms->key_id));
    pl_wr_bytes(out, PL_ARR(terms->split_id));
    pl_wr_bytes(out, PL_ARR(terms->bound));
    pl_wr_be64(out, terms->generation);
    pl_wr_u8(out, terms->k);
    pl_wr_u8(out, terms->n);
    pl_wr_bytes(out, pl_span(terms->origin, terms->n * sizeof(*terms->origin)));
}

void pl_split_terms_read(struct pl_split_terms *out, struct pl_rd *in)
{
    pl_rd_copy(in, out->link_secret, sizeof(out->link_secret));
    pl_rd_copy(in, out->key_id, sizeof(out->key_id));
    pl_rd_copy(in, out->split_id, sizeof(out->split_id));
    pl_rd_copy(in, out->bound, sizeof(out->bound));
    out->generation = pl_rd_be64(in);
    out->k = pl_rd_u8(in);
    const uint8_t n = pl_rd_u8(in);
    in->bad |= out->k < 2 || out->k > n || n > PL_CARDS_MAX;
    out->n = in->bad ? 0 : n;
    pl_rd_copy(in, (uint8_t *)out->origin, out->n * sizeof(*out->origin));
}

pl_err pl_split_commitment(struct pl_crypto *c, uint8_t out[static 32],
                           const struct pl_split_terms *terms, unsigned position)
{
    struct pl_commit what = {.generation = terms->generation};
    PL_ASSERT(position < terms->n);
    memcpy(what.vault_id, terms->origin[position], sizeof(what.vault_id));
    memcpy(what.key_id, terms->key_id, sizeof(what.key_id));
    memcpy(what.split_id, terms->split_id, sizeof(what.split_id));
    memcpy(what.bound, terms->bound, sizeof(what.bound));
    PL_TRY(pl_members(c, what.members, terms->k,
                      pl_span(terms->origin, terms->n * sizeof(*terms->origin))));
    return pl_commitment(c, out, PL_ARR(terms->link_secret), &what);
}
