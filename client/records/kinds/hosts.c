/* Like a waiting request, the memo is stored in a form that every release ignores. Its contents are
 *
 *     u8 1, and for each vault {32 id, u8 provider} */
#include "client/records/kinds/hosts.h"
#include "client/records/kinds/request_head.h"
#include "client/vault_list/team.h"

#include <string.h>

#define RECORD "pleiad.hosts"
enum { FORMAT = 1 };

const struct pl_host *pl_hosts_find(const struct pl_hosts *hosts, const uint8_t *vault_id)
{
    for (size_t i = 0; hosts && i < hosts->n; i++)
        if (memcmp(hosts->at[i].vault_id, vault_id, PL_ID_BYTES) == 0)
            return &hosts->at[i];
    return NULL;
}

void pl_hosts_add(struct pl_hosts *hosts, const uint8_t *vault_id, enum pl_provider provider)
{
    if (pl_hosts_find(hosts, vault_id))
        return;
    if (hosts->n == PL_HOSTS_MAX)
        memmove(hosts->at, hosts->at + 1, --hosts->n * sizeof(*hosts->at));
    struct pl_host *row = &hosts->at[hosts->n++];
    memcpy(row->vault_id, vault_id, PL_ID_BYTES);
    row->provider = (uint8_t)provider;
}

/* A creator may write a record under an unused name, so only a vouched value counts. */
static pl_err read_memo(struct pl_hosts *out, struct pl_register *reg, struct pl_cell *cell)
{
    out->n = 0;
    PL_TRY(pl_register_read_until(reg, cell, 0));
    struct pl_rd r = pl_rd(cell->value.vouched ? pl_request_contents(&cell->value) : PL_LIT(""));
    if (pl_rd_u8(&r) != FORMAT)
        return PL_OK;
    while (pl_rd_left(&r) > PL_ID_BYTES) {
        const uint8_t *vault_id = pl_rd_bytes(&r, PL_ID_BYTES).p;
        const uint8_t provider = pl_rd_u8(&r);
        if (provider < PL_PROVIDER_COUNT)
            pl_hosts_add(out, vault_id, (enum pl_provider)provider);
    }
    return PL_OK;
}

pl_err pl_hosts_read(struct pl_hosts *out, struct pl_hsm *hsm)
{
    struct pl_register reg PL_CLEANUP(pl_register_close) = {};
    struct pl_cell cell PL_CLEANUP(pl_cell_free) = {.name = RECORD};
    out->n = 0;
    if (!pl_register_exists(hsm) || !pl_anchor_member(hsm->anchor, hsm->app))
        return PL_OK;
    PL_TRY(pl_register_open(&reg, hsm, 0));
    return read_memo(out, &reg, &cell);
}

pl_err pl_hosts_merge(struct pl_hsm *hsm, const struct pl_hosts *news)
{
    struct pl_register reg PL_CLEANUP(pl_register_close) = {};
    struct pl_cell cell PL_CLEANUP(pl_cell_free) = {.name = RECORD};
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(sizeof(*news));
    struct pl_hosts all;
    PL_TRY(pl_register_open(&reg, hsm, 0));
    PL_TRY(read_memo(&all, &reg, &cell));
    for (const struct pl_host *one = news->at; one < news->at + news->n; one++)
        pl_hosts_add(&all, one->vault_id, (enum pl_provider)one->provider);
    pl_wr_u8(&w, FORMAT);
    for (const struct pl_host *row = all.at; row < all.at + all.n; row++) {
        pl_wr_bytes(&w, PL_ARR(row->vault_id));
        pl_wr_u8(&w, row->provider);
    }
    PL_TRY(pl_wr_end(&w));
    cell.committed &= cell.value.vouched; /* a creator may have written the same bytes */
    return pl_request_record_write(&reg, &cell, pl_wr_span(&w));
}
