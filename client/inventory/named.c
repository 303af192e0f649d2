/* The health of the folder's named keys only, from the vaults' lists. */
#include "client/inventory/sources.h"

static pl_err add_keys(struct pl_health *h)
{
    struct pl_hsm_result *names PL_CLEANUP(pl_result_cleanup) = NULL;
    PL_TRY(pl_hsm_folder_list(&names, h->hsm->folder));
    for (size_t i = 0; i < names->items; i++) {
        struct pl_health_entry *e;
        PL_TRY(pl_entry_from_file(&e, h, pl_hsm_result_bytes(names->item[i], NULL), NULL));
        PL_TRY(e ? pl_health_add(h, e) : PL_OK);
    }
    return PL_OK;
}

pl_err pl_hsm_inventory(struct pl_health **out, struct pl_hsm *hsm, unsigned deadline_ms)
{
    struct pl_health *h PL_CLEANUP(pl_health_cleanup) = NULL;
    *out = NULL;
    PL_TRY(
        pl_health_new_of_folder(&h, hsm, &(struct pl_inventory_order){.deadline_ms = deadline_ms}));
    PL_TRY(add_keys(h));
    const size_t holding = h->vaults; /* witnesses that hold no key are added after these */
    PL_TRY(pl_health_check_vaults(h));
    PL_TRY(pl_holdings_read(h, holding, PL_FROM_LIST));
    for (size_t i = 0; i < h->entries; i++) {
        PL_TRY(pl_holdings_match(h, h->entry[i]));
        pl_entry_assess(h, h->entry[i]);
    }
    PL_REQUIRE(!h->no_memory, NO_MEMORY);
    *out = h;
    h = NULL;
    return PL_OK;
}
