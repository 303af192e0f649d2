/* Lines share the table of the pages that a vault keeps as a witness, under the other vault's id.
 */
#include "vault/lines.h"
#include "vault/internal.h"

#include <string.h>

enum { STORED_BYTES = 8 + 2 * PL_P256_PUB_BYTES };

void pl_vault_line(struct pl_vault_line *out, const struct pl_vault *v,
                   const struct pl_vault_keys *keys, const uint8_t vault_id[static 32])
{
    const struct pl_own_generation *own = pl_generation_newest(keys);
    const struct page *p = pl_map_get(&v->pages, vault_id);
    *out = (struct pl_vault_line){.followed = v->config && v->config->vaults > 0,
                                  .known = p && p->n == STORED_BYTES};
    if (!out->known)
        return;
    struct pl_rd in = pl_rd(pl_span(p->text, p->n));
    out->number = pl_rd_be64(&in);
    pl_rd_copy(&in, out->key, sizeof(out->key));
    out->verified = own && pl_span_eq(pl_rd_bytes(&in, PL_P256_PUB_BYTES), PL_ARR(own->claim.key));
}

pl_err pl_vault_set_line(struct pl_vault *v, const struct pl_log *log,
                         const uint8_t vault_id[static 32],
                         const struct pl_generation_claim *theirs,
                         const struct pl_own_generation *by)
{
    uint8_t stored[STORED_BYTES] = {0};
    struct pl_wr w = pl_wr_fixed(stored, sizeof(stored));
    struct change ch = {.kind = PL_ENTRY_LINE, .now = PL_TIME_UNKNOWN, .page = PL_ARR(stored)};
    if (theirs) {
        pl_wr_be64(&w, theirs->number);
        pl_wr_bytes(&w, PL_ARR(theirs->key));
        pl_wr_bytes(&w, PL_ARR(by->claim.key));
    }
    memcpy(ch.log, vault_id, sizeof(ch.log));
    return pl_vault_write(v, log, &ch);
}

pl_err pl_line_accepts(struct pl_crypto *c, const struct pl_vault_line *line,
                       const struct pl_generation_claim *theirs, struct pl_span links,
                       bool outvoted)
{
    if (outvoted)
        return PL_OK;
    PL_REQUIRE(line->known || theirs->original, GENERATION_ORIGIN);
    PL_REQUIRE(!line->number || pl_generation_descends(c, line->key, theirs->key, links),
               GENERATION_FORK);
    return PL_OK;
}
