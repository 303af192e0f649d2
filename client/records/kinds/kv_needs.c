/* Which secrets depend on a KV key. */
#include "client/records/kinds/kv_entry.h"
#include "client/vault_list/agents.h"
#include "client/vault_list/team.h"

#include <string.h>

/* The key's name and the path follow it, each with its terminator. The path is empty after a
 * value's first use, so the notes stay in proportion to the record. */
struct use {
    const struct pl_listed *newest;
    struct pl_ballot ballot;
    uint32_t version;
};

static void put_text(struct pl_wr *w, struct pl_span text)
{
    pl_wr_be32(w, (uint32_t)text.n + 1);
    pl_wr_bytes(w, text);
    pl_wr_u8(w, 0);
}

void pl_kv_needs_note(struct pl_wr *noted, struct pl_kv_entry *reader,
                      const struct pl_listed *listed, const struct pl_value *v)
{
    const struct pl_kv_slot *last = NULL;
    if (pl_kv_name_kind(pl_span_str(v->name)) != PL_KV_ENTRY)
        return;
    const pl_err e = pl_kv_entry_parse(reader, v);
    if (e != PL_OK) {
        /* A malformed value needs no key. After any other failure, the notes are incomplete. */
        noted->bad |= pl_err_code(e) != PL_E_RECORD_ALTERED;
        return;
    }
    PL_EACH_SLOT(slot, &reader->slots) {
        if (!slot->key.n ||
            (last && pl_span_eq(last->key, slot->key) && last->key_version <= slot->key_version))
            continue;
        const struct use use = {listed, v->ballot, slot->key_version};
        pl_wr_bytes(noted, pl_span(&use, sizeof(use)));
        put_text(noted, slot->key);
        put_text(noted, pl_span_str(last ? "" : reader->path));
        last = slot;
    }
}

/* A read may return any vault's value until a majority has replaced it. */
static bool is_replaced(const struct use *use, const struct pl_register *reg)
{
    const struct pl_listed *newest = use->newest;
    return pl_ballot_compare(newest->ballot, use->ballot) > 0 && !newest->doubted &&
           !newest->joint && pl_is_majority(newest->holders, reg->n);
}

bool pl_kv_needs_next(struct pl_kv_need *out, struct pl_rd *noted, const struct pl_register *reg)
{
    while (pl_rd_left(noted) > 0) {
        struct use use;
        pl_rd_copy(noted, (uint8_t *)&use, sizeof(use));
        out->version = use.version;
        out->key = (const char *)pl_rd_vec(noted, PL_HSM_NAME_MAX + 1).p;
        const char *path = (const char *)pl_rd_vec(noted, PL_KV_PATH_MAX + 1).p;
        PL_ASSERT(!noted->bad);
        if (*path)
            out->path = path;
        if (!is_replaced(&use, reg))
            return true;
    }
    return false;
}

struct search {
    struct pl_kv_entry *reader;
    struct pl_listing listing;
    struct pl_wr noted;
};

static void search_free(struct search *s)
{
    pl_kv_entry_free(s->reader);
    pl_listing_free(&s->listing);
    pl_wr_free(&s->noted);
}

static void on_different(void *arg, const struct pl_listed *listed, const struct pl_value *v)
{
    struct search *s = arg;
    pl_kv_needs_note(&s->noted, s->reader, listed, v);
}

pl_err pl_kv_require_unneeded(struct pl_hsm *hsm, const char *key, uint32_t below)
{
    struct search s PL_CLEANUP(search_free) = {
        .listing = {.guarded = true, .different = on_different, .arg = &s},
        .noted = pl_wr_heap(SIZE_MAX / 2)};
    struct pl_kv_need need = {.path = ""};
    if (!pl_kv_is_key_name(key) || below <= 1 || !pl_register_exists(hsm))
        return PL_OK;
    PL_TRY(pl_kv_entry_new(&s.reader, hsm, NULL, ""));
    const struct pl_register *reg = &s.reader->reg;
    PL_TRY(pl_register_list(reg, &s.listing));
    if (!pl_sets_covered(reg, s.listing.mark.sets, s.listing.vaults))
        return pl_register_few(reg, s.listing.error, "a listing needs a majority");
    PL_TRY(pl_wr_end(&s.noted));
    const enum pl_kv_owner owner = pl_roster_kv_owner(pl_anchor_roster(reg->anchor), key);
    if (owner == PL_KV_OF_FORMER_AGENT) /* nobody could remove or migrate its secrets first */
        return PL_OK;
    for (struct pl_rd r = pl_rd(pl_wr_span(&s.noted)); pl_kv_needs_next(&need, &r, reg);)
        if (strcmp(need.key, key) == 0 && need.version < below)
            return pl_hsm_explain(PL_FAIL(STATE),
                                  "the secret %.200s still needs %s; remove it, or have a writer "
                                  "run `pleiad kv migrate %.*s` first%s",
                                  need.path,
                                  below == UINT32_MAX ? "this key" : "one of those versions",
                                  (int)strcspn(need.path, "/"), need.path,
                                  owner ? "; if its agent was stolen, remove that agent and "
                                          "withdraw its policies instead"
                                        : "");
    return PL_OK;
}
