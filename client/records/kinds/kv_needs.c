/* Which secrets depend on a KV key. */
#include "client/records/kinds/kv_entry.h"

#include <string.h>

struct search {
    struct pl_kv_entry *reader;
    struct pl_listing listing;
    const char *key;
    uint32_t below;
    char path[PL_KV_PATH_MAX + 1]; /* of a secret that needs it; "": none */
};

static void search_free(struct search *s)
{
    pl_kv_entry_free(s->reader);
    pl_listing_free(&s->listing);
}

/* A lagging vault's value counts too, which is the safe side. */
static void on_value(void *arg, const struct pl_value *v)
{
    struct search *s = arg;
    if (pl_kv_name_kind(pl_span_str(v->name)) != PL_KV_ENTRY ||
        pl_kv_entry_parse(s->reader, v) != PL_OK)
        return;
    PL_EACH_SLOT(slot, &s->reader->slots)
        if (pl_span_is(slot->key, s->key) && slot->key_version < s->below)
            memcpy(s->path, s->reader->path, sizeof(s->path));
}

pl_err pl_kv_require_unneeded(struct pl_hsm *hsm, const char *key, uint32_t below)
{
    struct search s PL_CLEANUP(search_free) = {
        .listing = {.guarded = true, .newer = on_value, .arg = &s}, .key = key, .below = below};
    if (!pl_kv_is_key_name(key) || below <= 1 || !pl_register_exists(hsm))
        return PL_OK;
    PL_TRY(pl_kv_entry_new(&s.reader, hsm, NULL, ""));
    const struct pl_register *reg = &s.reader->reg;
    PL_TRY(pl_register_list(reg, &s.listing));
    if (!pl_sets_covered(reg, s.listing.mark.sets, s.listing.vaults))
        return pl_register_few(reg, s.listing.error, "a listing needs a majority");
    if (!*s.path)
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(STATE),
                          "the secret %.200s still needs %s; remove it, or have a writer run "
                          "`pleiad kv migrate %.*s` first",
                          s.path, below == UINT32_MAX ? "this key" : "one of those versions",
                          (int)strcspn(s.path, "/"), s.path);
}
