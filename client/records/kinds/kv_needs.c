/* Which secrets depend on a KV key. */
#include "client/records/kinds/kv_entry.h"

#include <string.h>

struct search {
    struct pl_list_watcher watcher; /* first */
    struct pl_kv_entry *reader;
    struct pl_listing listing;
    const char *key;
    uint32_t below;
    struct pl_wr needs; /* for each value that needs the key, a struct need and a vec of its path */
};

struct need {
    char record[PL_HSM_NAME_MAX + 1];
    struct pl_ballot ballot;
};

static void search_free(struct search *s)
{
    pl_kv_entry_free(s->reader);
    pl_listing_free(&s->listing);
    pl_wr_free(&s->needs);
}

/* Most vaults have the same value. */
static bool is_known(const struct search *s, const struct pl_slot_facts *facts)
{
    const struct pl_listed *newest = pl_listing_find(&s->listing, facts->value->name);
    return newest && pl_ballot_compare(newest->ballot, facts->value->ballot) == 0 &&
           memcmp(newest->descriptor, facts->digest, sizeof(facts->digest)) == 0;
}

static void on_slot(struct pl_list_watcher *w, size_t vault, const struct pl_api_record_slot *raw,
                    const struct pl_slot_facts *facts)
{
    (void)vault, (void)raw;
    struct search *s = (struct search *)w;
    const struct pl_value *v = facts->value;
    if (!v || pl_kv_name_kind(pl_span_str(v->name)) != PL_KV_ENTRY || is_known(s, facts) ||
        pl_kv_entry_parse(s->reader, v) != PL_OK)
        return;
    bool needs_key = false;
    PL_EACH_SLOT(slot, &s->reader->slots)
        needs_key |= pl_span_is(slot->key, s->key) && slot->key_version < s->below;
    if (!needs_key)
        return;
    struct need need = {.ballot = v->ballot};
    memcpy(need.record, v->name, sizeof(need.record));
    pl_wr_bytes(&s->needs, pl_span(&need, sizeof(need)));
    pl_wr_vec(&s->needs, pl_span_str(s->reader->path));
}

/* A read may return any vault's value until a majority has replaced it. Returns the path of a
 * secret that needs the key, or nothing. */
static struct pl_span find_needy(const struct search *s)
{
    for (struct pl_rd r = pl_rd(pl_wr_span(&s->needs)); pl_rd_left(&r) > 0;) {
        struct need need;
        pl_rd_copy(&r, (uint8_t *)&need, sizeof(need));
        const struct pl_span path = pl_rd_vec(&r, PL_KV_PATH_MAX);
        const struct pl_listed *newest = pl_listing_find(&s->listing, need.record);
        if (!newest || pl_ballot_compare(newest->ballot, need.ballot) <= 0 || newest->doubted ||
            newest->joint || !pl_is_majority(newest->holders, s->reader->reg.n))
            return path;
    }
    return pl_span(NULL, 0);
}

pl_err pl_kv_require_unneeded(struct pl_hsm *hsm, const char *key, uint32_t below)
{
    struct search s PL_CLEANUP(search_free) = {.watcher.slot = on_slot,
                                               .listing = {.guarded = true, .watcher = &s.watcher},
                                               .key = key,
                                               .below = below,
                                               .needs = pl_wr_heap(SIZE_MAX / 2)};
    char path[PL_KV_PATH_MAX + 1] = "";
    if (!pl_kv_is_key_name(key) || below <= 1 || !pl_register_exists(hsm))
        return PL_OK;
    PL_TRY(pl_kv_entry_new(&s.reader, hsm, NULL, ""));
    const struct pl_register *reg = &s.reader->reg;
    PL_TRY(pl_register_list(reg, &s.listing));
    if (!pl_sets_covered(reg, s.listing.mark.sets, s.listing.vaults))
        return pl_register_few(reg, s.listing.error, "a listing needs a majority");
    PL_TRY(pl_wr_end(&s.needs));
    const struct pl_span needy = find_needy(&s);
    if (!needy.n)
        return PL_OK;
    memcpy(path, needy.p, needy.n);
    return pl_hsm_explain(PL_FAIL(STATE),
                          "the secret %.200s still needs %s; remove it, or have a writer run "
                          "`pleiad kv migrate %.*s` first",
                          path, below == UINT32_MAX ? "this key" : "one of those versions",
                          (int)strcspn(path, "/"), path);
}
