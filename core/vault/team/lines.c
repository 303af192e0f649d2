/* Lines share the table of the pages that a vault keeps as a witness, under the other vault's id.
 */
#include "vault/team/lines.h"
#include "vault/internal.h"

#include <string.h>

enum {
    SETTLED_BYTES = 8 + 2 * PL_P256_PUB_BYTES,
    PROVISIONAL_BYTES = SETTLED_BYTES + PL_P256_PUB_BYTES,
};

static const struct page *stored_line(const struct pl_vault *v, const uint8_t vault_id[static 32])
{
    const struct page *p = pl_map_get(&v->pages, vault_id);
    return p && (p->n == SETTLED_BYTES || p->n == PROVISIONAL_BYTES) ? p : NULL;
}

static struct pl_span settled_key(const struct page *p)
{
    return pl_span(p->text + (p->n == SETTLED_BYTES ? 8 : SETTLED_BYTES), PL_P256_PUB_BYTES);
}

static pl_err write_line(struct pl_vault *v, const struct pl_log *log,
                         const uint8_t vault_id[static 32], struct pl_span line)
{
    struct change ch = {.kind = PL_ENTRY_LINE, .now = PL_TIME_UNKNOWN, .page = line};
    memcpy(ch.log, vault_id, sizeof(ch.log));
    return pl_vault_write(v, log, &ch);
}

void pl_vault_line(struct pl_vault_line *out, const struct pl_vault *v,
                   const struct pl_vault_keys *keys, const uint8_t vault_id[static 32])
{
    const struct pl_own_generation *own = pl_generation_newest(keys);
    const struct page *p = stored_line(v, vault_id);
    *out =
        (struct pl_vault_line){.followed = v->config && v->config->vaults > 0, .known = p != NULL};
    if (!p)
        return;
    memcpy(out->settled, settled_key(p).p, sizeof(out->settled));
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
    const struct page *before = stored_line(v, vault_id);
    uint8_t stored[PROVISIONAL_BYTES] = {0};
    struct pl_wr w = pl_wr_fixed(stored, sizeof(stored));
    if (!theirs)
        return write_line(v, log, vault_id, pl_span(stored, SETTLED_BYTES));
    pl_wr_be64(&w, theirs->number);
    pl_wr_bytes(&w, PL_ARR(theirs->key));
    pl_wr_bytes(&w, PL_ARR(by->claim.key));
    if (before && !pl_span_eq(settled_key(before), PL_ARR(theirs->key)))
        pl_wr_bytes(&w, settled_key(before));
    return write_line(v, log, vault_id, pl_wr_span(&w));
}

pl_err pl_vault_settle_line(struct pl_vault *v, const struct pl_log *log,
                            const uint8_t vault_id[static 32])
{
    const struct page *p = stored_line(v, vault_id);
    uint8_t stored[SETTLED_BYTES];
    if (!p || p->n == SETTLED_BYTES)
        return PL_OK;
    memcpy(stored, p->text, sizeof(stored));
    return write_line(v, log, vault_id, PL_ARR(stored));
}

pl_err pl_line_accepts(struct pl_crypto *c, const struct pl_vault_line *line,
                       const struct pl_generation_claim *theirs, struct pl_span links,
                       bool outvoted)
{
    if (outvoted)
        return PL_OK;
    PL_REQUIRE(line->known || theirs->original, GENERATION_ORIGIN);
    PL_REQUIRE(pl_span_zero(PL_ARR(line->settled)) ||
                   pl_generation_descends(c, line->key, theirs->key, links) ||
                   pl_generation_descends(c, line->settled, theirs->key, links),
               GENERATION_FORK);
    return PL_OK;
}
