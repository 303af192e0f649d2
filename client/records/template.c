#include "client/records/template.h"
#include "policy/policy.h"

#include <stdio.h>

#define KIND "template"

void pl_template_memo_name(char out[static PL_HSM_NAME_MAX + 1], const uint8_t digest[static 32])
{
    char id[2 * PL_TRACKED_ID + 1];
    pl_hex(id, pl_span(digest, PL_TRACKED_ID));
    (void)snprintf(out, PL_HSM_NAME_MAX + 1, KIND "-%s", id);
}

bool pl_template_memo_parse(struct pl_template_memo *out, struct pl_span payload)
{
    struct pl_rd r = pl_rd(payload);
    const bool marked = pl_memo_begins(&r, KIND);
    out->policy = pl_rd_vec(&r, PL_POLICY_BYTES);
    out->retired = pl_rd_vec(&r, PL_TRACKED_LABEL_MAX);
    return marked && pl_rd_end(&r) == PL_OK &&
           (!out->retired.n || pl_tracked_is_label(out->retired));
}

pl_err pl_template_memo_write(struct pl_register *reg, struct pl_cell *cell,
                              struct pl_template_memo memo)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap((size_t)2 * PL_POLICY_BYTES);
    pl_memo_begin(&w, KIND);
    pl_wr_vec(&w, memo.policy);
    pl_wr_vec(&w, memo.retired);
    PL_TRY(pl_wr_end(&w));
    return pl_memo_store(reg, cell, pl_wr_span(&w));
}
