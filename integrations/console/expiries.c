/* When the vaults' registry entries expire. */
#include "integrations/console/internal.h"
#include "platform/input/input.h"

#include <stdio.h>

enum { REGISTRY_MS = 1000, ADDRESS_MAX = 4096 };

json_t *expiries_read(struct pl_app *app, const char *folder)
{
    struct pl_wr address PL_CLEANUP(pl_wr_free) = {0};
    struct pl_registry_list list = {0};
    char path[PATH_MAX], id[2 * PL_ID_BYTES + 1];
    snprintf(path, sizeof(path), "%s/registry", folder);
    if (pl_input_read_token(&address, path, ADDRESS_MAX) != PL_OK || address.n == 0)
        return NULL;
    const struct pl_registry_order order = {.url = (const char *)address.p,
                                            .deadline_ms = REGISTRY_MS};
    json_t *entries = pl_registry_read(app, &order, &list) == PL_OK ? json_object() : json_false();
    for (size_t i = 0; i < list.n; i++) {
        pl_hex(id, PL_ARR(list.entry[i].place.vault_id));
        json_object_set_new(entries, id, json_integer(list.entry[i].not_after_s));
    }
    pl_registry_free(&list);
    return entries;
}
