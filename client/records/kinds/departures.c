/* The memo of the vaults that leave. Like a waiting request, it is stored in a form that every
 * release ignores. Its contents are
 *
 *     u8 1, 32 archivist, and for each vault {32 id, u32 asked, u32 done} */
#include "client/records/kinds/request_head.h"
#include "client/vault_list/team.h"
#include "client/hsm/round.h"
#include "private/archive.h"

#include <string.h>

#define RECORD "pleiad.archive"
enum { FORMAT = 1 };

struct pl_departure *pl_departure_of(struct pl_departures *all, const uint8_t *vault_id)
{
    for (size_t i = 0; i < all->n; i++)
        if (memcmp(all->at[i].vault_id, vault_id, PL_ID_BYTES) == 0)
            return &all->at[i];
    if (all->n == PL_DEPARTURES_MAX)
        memmove(all->at, all->at + 1, --all->n * sizeof(*all->at));
    struct pl_departure *row = &all->at[all->n++];
    *row = (struct pl_departure){0};
    memcpy(row->vault_id, vault_id, PL_ID_BYTES);
    return row;
}

bool pl_departures_parse(struct pl_departures *out, struct pl_bytes payload)
{
    struct pl_rd r = pl_rd(pl_span_of(payload));
    const bool marked = pl_rd_u8(&r) == FORMAT;
    pl_rd_copy(&r, out->archivist, sizeof(out->archivist));
    for (out->n = 0; pl_rd_left(&r) && out->n < PL_DEPARTURES_MAX; out->n++) {
        pl_rd_copy(&r, out->at[out->n].vault_id, PL_ID_BYTES);
        out->at[out->n].asked = pl_rd_be32(&r);
        out->at[out->n].done = pl_rd_be32(&r);
    }
    if (marked && pl_rd_end(&r) == PL_OK)
        return true;
    memset(out, 0, sizeof(*out));
    return false;
}

/* An archivist counts only while the roster has their key. */
static pl_err read_memo(struct pl_departures *out, struct pl_register *reg, struct pl_cell *cell)
{
    PL_TRY(pl_register_read_until(reg, cell, 0));
    const struct pl_span payload =
        cell->value.vouched ? pl_request_contents(&cell->value) : PL_LIT("");
    (void)pl_departures_parse(out, (struct pl_bytes){payload.p, payload.n});
    if (!pl_roster_by_key(pl_anchor_roster(reg->anchor), out->archivist))
        pl_wipe(out->archivist, sizeof(out->archivist));
    return PL_OK;
}

pl_err pl_departures_read(struct pl_departures *out, struct pl_hsm *hsm)
{
    struct pl_register reg PL_CLEANUP(pl_register_close) = {0};
    struct pl_cell cell PL_CLEANUP(pl_cell_free) = {.name = RECORD};
    memset(out, 0, sizeof(*out));
    if (!pl_register_exists(hsm) || !pl_anchor_member(hsm->anchor, hsm->app))
        return PL_OK;
    PL_TRY(pl_register_open(&reg, hsm, 0));
    return read_memo(out, &reg, &cell);
}

pl_err pl_departures_merge(struct pl_hsm *hsm, const struct pl_departures *news)
{
    struct pl_register reg PL_CLEANUP(pl_register_close) = {0};
    struct pl_cell cell PL_CLEANUP(pl_cell_free) = {.name = RECORD};
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(2 * sizeof(*news));
    struct pl_departures all;
    PL_REQUIRE(pl_register_exists(hsm), TEAM_FOLDER);
    PL_TRY(pl_register_open(&reg, hsm, 0));
    PL_TRY(read_memo(&all, &reg, &cell));
    for (const struct pl_departure *one = news->at; one < news->at + news->n; one++) {
        struct pl_departure *row = pl_departure_of(&all, one->vault_id);
        row->asked = one->asked > row->asked ? one->asked : row->asked;
        row->done = one->done > row->done ? one->done : row->done;
    }
    pl_wr_u8(&w, FORMAT);
    pl_wr_bytes(&w, pl_span_zero(PL_ARR(all.archivist)) ? PL_ARR(news->archivist)
                                                        : PL_ARR(all.archivist));
    for (const struct pl_departure *row = all.at; row < all.at + all.n; row++) {
        pl_wr_bytes(&w, PL_ARR(row->vault_id));
        pl_wr_be32(&w, row->asked);
        pl_wr_be32(&w, row->done);
    }
    PL_TRY(pl_wr_end(&w));
    cell.committed &= cell.value.vouched; /* a creator may have written the same bytes */
    return pl_request_record_write(&reg, &cell, pl_wr_span(&w));
}
