/* A KV secret as one item. Its parts are the split keys of all its values, and its record. */
#include "client/inventory/sources.h"

#include <string.h>

static void add_part(struct pl_health_entry *item, struct pl_health_entry *part)
{
    part->next = item->parts;
    item->parts = part;
}

/* The record counts once for each set of vaults whose majority a read or a write needs. */
static pl_err add_record(struct pl_sources *s, struct pl_health_entry *item,
                         const struct pl_named *path, struct pl_record_set set)
{
    struct pl_health *h = s->report;
    const struct pl_register *reg = &s->reader->reg;
    const uint64_t holders = pl_listing_find(&s->listing, path->name)->holders;
    struct pl_health_entry *e;
    PL_TRY(pl_entry_new(&e, h, ""));
    e->copy = pl_health_alloc(h, reg->n * sizeof(*e->copy));
    PL_REQUIRE(e->copy, NO_MEMORY);
    pl_entry_set_kind(e, PL_KIND_RECORD, 1, set.size);
    for (size_t i = 0; i < reg->n; i++) {
        struct pl_health_vault *v = pl_health_vault_of(h, reg->vault_id[i]);
        if (!v)
            continue;
        struct pl_copy_health *c = pl_entry_add_copy(e, v);
        const bool listed = s->listing.vaults >> i & 1;
        c->presence = holders >> i & 1 ? PL_HELD : listed ? PL_ABSENT : PL_SILENT;
        pl_holder_fail(&c->holder, v->error, v->detail);
        if (!listed || !(set.vaults >> i & 1))
            pl_holder_fail(&c->holder, PL_FAIL(RECORD_FEW), "it does not have the secret's record");
    }
    e->key.repairable = (unsigned)__builtin_popcountll(set.vaults) < set.size;
    pl_entry_conclude(h, e);
    add_part(item, e);
    return PL_OK;
}

static pl_err add_value(struct pl_sources *s, struct pl_health_entry *item,
                        const struct pl_named *path, const struct pl_kv_slot *slot, unsigned part)
{
    char name[PL_HSM_NAME_MAX + 1];
    pl_kv_part_name(name, path->name, slot->sealed.id, part);
    const struct pl_named *named = pl_sources_find(s, name);
    const struct pl_kv_slot *before = pl_kv_slots_find(&path->settled, slot->sealed.id);
    const bool fresh = !before || !before->version;
    struct pl_health_entry *e = named ? named->recorded : NULL;
    if (e ? e->value_version != 0 : fresh) /* a damaged record may name a value twice */
        return PL_OK;
    if (!e) {
        PL_TRY(pl_entry_new(&e, s->report, ""));
        e->damaged = !s->listed_all;
        e->key.warning = "no vault that answers has the descriptor of its value";
    }
    e->fresh |= fresh;
    e->value_version = slot->version;
    PL_TRY(pl_holdings_match(s->report, e));
    pl_entry_assess(s->report, e);
    add_part(item, e);
    return PL_OK;
}

static struct pl_judgement judgement_of(const struct pl_health_entry *e)
{
    return (struct pl_judgement){.verdict = e->key.verdict, .margin = e->key.margin};
}

/* The item shows its weakest value, or its record if that has a worse verdict. */
static void show_weakest(struct pl_health *h, struct pl_health_entry *item,
                         const struct pl_named *path)
{
    struct pl_health_entry *const parts = item->parts;
    const struct pl_health_entry *weakest = parts;
    bool repairable = false, not_backed_up = false;
    for (const struct pl_health_entry *e = parts; e; e = e->next) {
        if (pl_is_worse(judgement_of(e), judgement_of(weakest)) &&
            (e->kind != PL_KIND_RECORD || e->key.verdict != weakest->key.verdict))
            weakest = e;
        repairable |= e->key.repairable;
        not_backed_up |= e->key.not_backed_up;
    }
    *item = *weakest;
    item->parts = parts;
    item->next = NULL;
    item->source = path->name;
    item->key.name = path->path;
    item->key.maker = parts->key.maker;
    item->key.type = parts->key.type;
    item->key.custody = parts->key.custody;
    item->key.item_class = PL_ITEM_SECRET;
    item->key.is_path = true;
    item->key.repairable = repairable;
    item->key.not_backed_up = not_backed_up;
    pl_entry_conclude(h, item);
}

pl_err pl_secret_add(struct pl_sources *s, const struct pl_named *path)
{
    struct pl_health_entry *item;
    PL_TRY(pl_entry_new(&item, s->report, ""));
    for (struct pl_rd sets = pl_rd(path->sets); pl_rd_left(&sets);)
        PL_TRY(add_record(s, item, path, pl_sets_next(&s->reader->reg, &sets)));
    for (size_t i = 0; i < path->slots.n; i++) {
        const struct pl_kv_slot *slot = &path->slots.at[i];
        for (unsigned part = 0; slot->version && part < slot->sealed.parts; part++)
            PL_TRY(add_value(s, item, path, slot, part));
    }
    if (!item->parts || item->parts->kind == PL_KIND_RECORD) /* it has only settings */
        return PL_OK;
    show_weakest(s->report, item, path);
    return pl_health_add(s->report, item);
}
