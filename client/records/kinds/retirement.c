#include "client/records/kinds/retirement.h"
#include "vault/team/retired.h"

#include <string.h>

#define KIND "retired"

static bool read_name(char out[static PL_POLICY_NAME + 1], struct pl_rd *r)
{
    const struct pl_span name = pl_rd_vec(r, PL_POLICY_NAME);
    if (!pl_tracked_is_label(name))
        return false;
    memcpy(out, name.p, name.n);
    out[name.n] = '\0';
    return true;
}

bool pl_retirement_parse(struct pl_retirement *out, struct pl_span payload)
{
    struct pl_rd r = pl_rd(payload);
    if (!pl_memo_begins(&r, KIND) || !read_name(out->application, &r) || !read_name(out->build, &r))
        return false;
    pl_rd_copy(&r, out->profile, sizeof(out->profile));
    return pl_rd_end(&r) == PL_OK;
}

bool pl_retirement_is_in_force(const struct pl_retirement *r, const struct pl_value *v)
{
    uint8_t maker[PL_RECORD_MAKER];
    pl_retirement_maker(maker, r->application, r->profile);
    return memcmp(maker, v->maker, sizeof(maker)) == 0;
}

static pl_err set_at(struct pl_register *reg, struct pl_span id, const struct pl_retirement *r,
                     bool retired)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(2 * sizeof(*r));
    struct pl_cell cell PL_CLEANUP(pl_cell_free) = {.name = KIND "-"};
    struct pl_value next = {.vouched = true, .hold_s = PL_HOLD_FOREVER};
    pl_retirement_maker(next.maker, r->application, r->profile);
    pl_hex(cell.name + strlen(cell.name), id);
    PL_TRY(pl_register_read_until(reg, &cell, 0));
    const bool in_force = pl_retirement_is_in_force(r, &cell.value);
    if (!retired)
        return in_force ? pl_memo_store(reg, &cell, (struct pl_span){0}) : PL_OK;
    if (in_force && cell.committed)
        return PL_OK;
    pl_memo_begin(&w, KIND);
    pl_wr_vec(&w, pl_span_str(r->application));
    pl_wr_vec(&w, pl_span_str(r->build));
    pl_wr_bytes(&w, PL_ARR(r->profile));
    PL_TRY(pl_wr_end(&w));
    next.payload = pl_wr_span(&w);
    PL_TRY(pl_entropy(next.id, sizeof(next.id)));
    return pl_register_swap_until(reg, &cell, &next, 0);
}

/* A malicious build can foresee the usual name, and occupy it. The vaults go only by the maker. */
pl_err pl_retirement_set(struct pl_register *reg, const struct pl_retirement *r, bool retired)
{
    uint8_t id[PL_RECORD_MAKER];
    pl_retirement_maker(id, r->application, r->profile);
    const pl_err e = set_at(reg, PL_ARR(id), r, retired);
    if (!retired || pl_err_code(e) != PL_E_RECORD_ALTERED)
        return e;
    PL_TRY(pl_entropy(id, sizeof(id)));
    return set_at(reg, PL_ARR(id), r, true);
}
