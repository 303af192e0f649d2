#include "vault/internal.h"

#include <stdlib.h>
#include <string.h>

const struct pl_logged_collateral *pl_vault_collateral(const struct pl_vault *v)
{
    return v->collateral;
}

static struct pl_logged_collateral *new_item(struct pl_span bytes)
{
    struct pl_logged_collateral *item = calloc(1, sizeof(*item) + bytes.n);
    if (item) {
        item->n = bytes.n;
        memcpy(item->bytes, bytes.p, bytes.n);
    }
    return item;
}

/* Makes `item`, which may be NULL, the only one with this index. */
static void set_item(struct pl_vault *v, uint64_t index, struct pl_logged_collateral *item)
{
    struct pl_logged_collateral **at = &v->collateral;
    while (*at && (*at)->index < index)
        at = &(*at)->next;
    struct pl_logged_collateral *old = *at;
    if (old && old->index == index) {
        *at = old->next;
        free(old);
    }
    if (item) {
        item->index = index;
        item->next = *at;
        *at = item;
    }
}

pl_err pl_vault_load_collateral(struct pl_vault *v, uint64_t index, struct pl_span item)
{
    struct pl_logged_collateral *fresh = item.n ? new_item(item) : NULL;
    PL_REQUIRE(fresh || !item.n, NO_MEMORY);
    set_item(v, index, fresh);
    return PL_OK;
}

pl_err pl_vault_add_collateral(struct pl_vault *v, const struct pl_log *log, struct pl_span item,
                               struct pl_interval now)
{
    struct change ch = {.kind = PL_ENTRY_COLLATERAL, .now = now, .collateral = item};
    size_t count = 0;
    PL_ASSERT(item.n > 0);
    for (const struct pl_logged_collateral *has = v->collateral; has; has = has->next, count++)
        if (pl_span_eq(item, pl_span(has->bytes, has->n)))
            return PL_OK;
    PL_REQUIRE(item.n <= PL_COLLATERAL_ITEM_MAX && count < PL_COLLATERAL_ITEMS, TRUST_FULL);
    struct pl_logged_collateral *fresh = new_item(item);
    PL_REQUIRE(fresh, NO_MEMORY);
    const pl_err e = pl_vault_write(v, log, &ch);
    if (e == PL_OK)
        set_item(v, v->applied - 1, fresh);
    else
        free(fresh);
    return e;
}

pl_err pl_vault_drop_collateral(struct pl_vault *v, const struct pl_log *log, uint64_t index,
                                struct pl_interval now)
{
    struct change ch = {.kind = PL_ENTRY_COLLATERAL, .now = now, .index = index};
    PL_TRY(pl_vault_write(v, log, &ch));
    set_item(v, index, NULL);
    return PL_OK;
}

void pl_vault_free_collateral(struct pl_vault *v)
{
    while (v->collateral)
        set_item(v, v->collateral->index, NULL);
}
