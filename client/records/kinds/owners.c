#include "client/records/kinds/owners.h"
#include "client/records/kinds/request_head.h"
#include "policy/policy.h"

struct pl_span pl_owners_contents(const struct pl_value *v)
{
    return v->vouched ? pl_request_contents(v) : (struct pl_span){0};
}

struct pl_rd pl_owners_rows(struct pl_span contents)
{
    struct pl_rd rows = pl_rd(contents);
    if (contents.n && pl_rd_u8(&rows) != PL_OWNERS_FORMAT)
        rows.bad = true;
    return rows;
}

bool pl_owners_row_parse(struct pl_owners_row *out, struct pl_rd *rows)
{
    if (rows->bad || !pl_rd_left(rows))
        return false;
    out->application = pl_rd_vec(rows, PL_POLICY_NAME);
    out->keys = pl_rd_be32(rows);
    out->holders = pl_rd_vec(rows, (size_t)PL_VAULTS_MAX * PL_OWNERS_ID);
    out->samples = pl_rd_vec(rows, PL_LIMIT_RECORD_BYTES);
    if (!out->samples.n || out->samples.n % PL_OWNERS_ID || out->holders.n % PL_OWNERS_ID ||
        out->samples.n / PL_OWNERS_ID > out->keys)
        rows->bad = true;
    return !rows->bad;
}

void pl_owners_row_write(struct pl_wr *contents, const struct pl_owners_row *row)
{
    if (!contents->n)
        pl_wr_u8(contents, PL_OWNERS_FORMAT);
    pl_wr_vec(contents, row->application);
    pl_wr_be32(contents, row->keys);
    pl_wr_vec(contents, row->holders);
    pl_wr_vec(contents, row->samples);
}

pl_err pl_owners_record_edit(struct pl_hsm *hsm, pl_owners_edit *edit, const void *arg)
{
    struct pl_register reg PL_CLEANUP(pl_register_close) = {0};
    struct pl_cell cell PL_CLEANUP(pl_cell_free) = {.name = PL_OWNERS_RECORD};
    struct pl_wr next PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_RECORD_BYTES);
    PL_TRY(pl_register_open(&reg, hsm, 0));
    PL_TRY(pl_register_read_until(&reg, &cell, 0));
    const struct pl_span present = pl_owners_contents(&cell.value);
    if (pl_owners_rows(present).bad)
        return pl_hsm_explain(PL_FAIL(RECORD_ALTERED), "a newer release has written the record %s",
                              cell.name);
    PL_TRY(edit(&next, present, arg));
    if (pl_span_eq(present, pl_wr_span(&next)))
        return PL_OK;
    cell.committed &= cell.value.vouched; /* a creator may have written the same bytes */
    return pl_request_record_write(&reg, &cell, pl_wr_span(&next));
}
