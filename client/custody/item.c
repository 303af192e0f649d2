#include "client/custody/item.h"
#include "client/store/kv_names.h"
#include "client/store/store.h"

#include <string.h>

/* A KV value is deleted whenever a later one replaces it, which is no restriction. */
bool pl_is_stored_item(const char *path, const struct pl_descriptor *d)
{
    char folder[PATH_MAX], name[PL_HSM_NAME_MAX + 1];
    return path && pl_store_locate(folder, name, path) && strcmp(name, d->m.name) == 0 &&
           pl_kv_name_kind(pl_span_str(name)) != PL_KV_PART;
}

/* A threshold key's descriptor names all its members. A disk's shares inherit no tag, so a hold on
 * them cannot reach another generation. */
bool pl_is_whole_item(const char *path, const struct pl_recover_order *key)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    if ((path && pl_store_former_kind(path) != PL_STORE_OTHER) ||
        pl_descriptor_read(&d, NULL, pl_span(key->descriptor, key->descriptor_bytes)) != PL_OK)
        return false;
    const bool is_disk = d.type == PL_KEY_RAW_SHARE && !pl_span_zero(PL_ARR(d.m.bound));
    return pl_is_stored_item(path, &d) || pl_descriptor_is_joint(&d) || is_disk;
}
