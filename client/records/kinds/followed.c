#include "client/records/kinds/followed.h"

#include <string.h>

static struct pl_span stated(const struct pl_api_descriptor_vault *v, const char *field)
{
    return pl_json_member(pl_json_member(v->statement, "statement"), field);
}

static bool has_public_key(const struct pl_descriptor *d, struct pl_span public_key)
{
    for (size_t i = 0; i < d->m.vaults.n; i++)
        if (pl_span_eq(stated(&d->m.vaults.v[i], "public_key"), public_key))
            return true;
    return false;
}

/* Any administrator can write the record, and no pin protects it. It may therefore change only
 * where the key is. Clients take the first public key from a descriptor, and ask for the others. */
static bool is_same_key(const struct pl_descriptor *own, const struct pl_descriptor *other)
{
    if (own->type != other->type || own->prior_versions != other->prior_versions ||
        (own->m.k > 1) != (other->m.k > 1) || strcmp(own->m.name, other->m.name) != 0 ||
        memcmp(own->m.key_id, other->m.key_id, sizeof(own->m.key_id)) != 0)
        return false;
    for (size_t i = 0; i < other->m.vaults.n; i++) {
        const struct pl_api_descriptor_vault *v = &other->m.vaults.v[i];
        if (memcmp(v->handle, own->m.vaults.v->handle, sizeof(v->handle)) != 0)
            return false;
        if (pl_span_is(stated(v, "version"), "1") && !has_public_key(own, stated(v, "public_key")))
            return false;
    }
    return true;
}

pl_err pl_followed_fetch(struct pl_wr *out, struct pl_hsm *hsm, struct pl_span own)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {};
    struct pl_descriptor recorded PL_CLEANUP(pl_descriptor_free) = {};
    struct pl_register reg PL_CLEANUP(pl_register_close) = {};
    struct pl_cell cell PL_CLEANUP(pl_cell_free) = {};
    struct pl_tracked t;
    PL_TRY(pl_descriptor_read(&d, NULL, own));
    PL_REQUIRE(pl_register_exists(hsm) && d.type != PL_KEY_RAW_SHARE, NAME_UNKNOWN);
    pl_tracked_name(cell.name, &d);
    PL_TRY(pl_register_open(&reg, hsm, 0));
    PL_TRY(pl_tracked_read(&t, &reg, &cell));
    PL_REQUIRE(pl_tracked_is_followed(&t, &d), NAME_UNKNOWN);
    PL_TRY(pl_descriptor_read(&recorded, NULL, t.descriptor));
    PL_REQUIRE(is_same_key(&d, &recorded), RECORD_OTHER_KEY);
    pl_wr_bytes(out, t.descriptor);
    return pl_wr_end(out);
}
