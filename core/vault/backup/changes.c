/* Holding the changes of one moment until a backup has fetched them: see backup.h. */
#include "vault/backup/internal.h"

#include <stdlib.h>
#include <string.h>

enum { CELLS_BYTES = 64 << 20, TABLE_BYTES = 64 << 20, IDLE_S = 60 };

void pl_held_release(struct pl_held_changes *held)
{
    for (size_t i = 0; i < pl_held_count(&held->cells); i++)
        pl_cell_put(pl_held_cells(held)[i]);
    for (size_t i = 0; i < pl_held_count(&held->keys); i++)
        pl_record_put(pl_held_keys(held)[i]);
    pl_wr_free(&held->cells);
    pl_wr_free(&held->keys);
    *held = (struct pl_held_changes){0};
}

void pl_backup_holds_expire(struct pl_backup_holds *all, int64_t now_s)
{
    for (struct pl_held_changes *held = all->at; held < all->at + PL_BACKUP_HOLDS; held++)
        if (now_s > held->used_s + IDLE_S || now_s < held->used_s - IDLE_S)
            pl_held_release(held);
}

static pl_err hold_cells(struct pl_held_changes *held, const struct pl_vault *v, uint64_t from)
{
    size_t bytes = 0;
    for (const struct cell *c; (c = pl_cell_from(v, from)); from = c->changed + 1) {
        struct cell *cell = (c->guarded ? pl_guarded_at : pl_cell_at)(v, c->address);
        bytes += sizeof(*c) + c->value.n + pl_cell_older_value(c).n;
        held->truncated = bytes > CELLS_BYTES;
        if (held->truncated)
            break;
        pl_wr_bytes(&held->cells, pl_span((const void *)&cell, sizeof(void *)));
        PL_TRY(pl_wr_end(&held->cells));
        cell->refs++;
    }
    return PL_OK;
}

static int by_change(const void *a, const void *b)
{
    const struct record *x = *(struct record *const *)a, *y = *(struct record *const *)b;
    return (x->last > y->last) - (x->last < y->last);
}

static pl_err hold_keys(struct pl_held_changes *held, const struct order *all, uint64_t from)
{
    for (size_t c = 0; c < all->chunks; c++)
        for (unsigned i = 0; i < all->chunk[c]->n; i++) {
            struct record *r = all->chunk[c]->at[i];
            if (r->last < from || (!held->with_records && r->renewed < from))
                continue;
            pl_wr_bytes(&held->keys, pl_span((const void *)&r, sizeof(void *)));
            PL_TRY(pl_wr_end(&held->keys));
            pl_record_get(r);
        }
    if (held->keys.n)
        qsort(held->keys.p, pl_held_count(&held->keys), sizeof(void *), by_change);
    return PL_OK;
}

/* The backup's own place, or else the one that has been idle longest. */
static struct pl_held_changes *place_for(struct pl_backup_holds *all, const uint8_t *parts)
{
    struct pl_held_changes *idle = all->at;
    for (struct pl_held_changes *held = all->at; held < all->at + PL_BACKUP_HOLDS; held++) {
        if (memcmp(held->parts, parts, sizeof(held->parts)) == 0)
            return held;
        idle = held->used_s < idle->used_s ? held : idle;
    }
    return idle;
}

pl_err pl_held_find_changes(struct pl_held_changes **out, const struct pl_backup_call *call,
                            const struct pl_vault *v)
{
    const struct pl_api_backup_request *m = call->m;
    struct pl_held_changes *held = *out = place_for(call->holds, call->page.m.parts);
    held->used_s = call->now_s;
    if (memcmp(held->parts, call->page.m.parts, sizeof(held->parts)) == 0 &&
        held->with_records == m->has_records_from && held->records_from == m->records_from &&
        held->keys_from == m->keys_from)
        return PL_OK;
    pl_held_release(held);
    *held = (struct pl_held_changes){.used_s = call->now_s,
                                     .with_records = m->has_records_from,
                                     .records_from = m->records_from,
                                     .keys_from = m->keys_from,
                                     .cells = pl_wr_heap(TABLE_BYTES),
                                     .keys = pl_wr_heap(TABLE_BYTES)};
    PL_TRY(held->with_records ? hold_cells(held, v, m->records_from) : PL_OK);
    PL_TRY(held->truncated ? PL_OK : hold_keys(held, &v->order, m->keys_from));
    memcpy(held->parts, call->page.m.parts, sizeof(held->parts));
    return PL_OK;
}
