/* Choosing between the survivors' and the backup's entry of a KV secret in the old format. */
#include "client/records/kinds/kv_entry.h"
#include "client/records/register/parallel.h"
#include "client/backup/restore_report.h"

#include <string.h>

struct entries {
    struct pl_hsm *hsm;
    struct pl_loss_list *list;
    const struct pl_health *inventory;
    const struct pl_review_order *order;
    const struct pl_listing *listing;
    struct pl_kv_entry *saved; /* the backup's, in the copy of this struct that is about one name */
};

static void entries_free(struct entries *s) { pl_kv_entry_free(s->saved); }

/* Filling the new vaults gave the survivors' entry a new ballot, so only the time that an agent
 * keeps in the metadata shows which entry is newer. Returns 0 for another program's metadata. */
static uint64_t updated_us(const struct pl_kv_entry *e)
{
    uint64_t us;
    return pl_undecimal(&us, pl_json_member(pl_wr_span(&e->metadata), "updated")) == PL_OK ? us : 0;
}

static bool is_part_of(const struct pl_listing *l, size_t at, const struct pl_inherited *entry)
{
    return at < l->inheritances && !strncmp(l->inherited[at].name, entry->name, PL_KV_ENTRY_NAME);
}

/* The records of the values, whose names continue the entry's, are written before it. */
static pl_err reinstate(const struct entries *s, const struct pl_inherited *entry)
{
    const struct pl_listing *l = s->listing;
    uint8_t id[PL_KV_ID_BYTES];
    for (size_t at = (size_t)(entry->end - l->inherited); is_part_of(l, at, entry);) {
        const struct pl_inherited *part = pl_inherited_next(l, &at);
        const struct pl_listed *listed = pl_listing_find(l, part->name);
        if (pl_kv_part_id(id, part->name) == PL_OK && pl_kv_slots_find(&s->saved->slots, id) &&
            listed && listed->removed)
            PL_TRY(pl_inherited_write(&s->saved->reg, part, listed));
    }
    return pl_inherited_write(&s->saved->reg, entry, pl_listing_find(l, entry->name));
}

static bool has_other_value(const struct pl_kv_entry *e, const struct pl_kv_entry *than)
{
    PL_EACH_SLOT(slot, &e->slots)
        if (slot->version && !pl_kv_slots_find(&than->slots, slot->sealed.id))
            return true;
    return false;
}

/* A removal has no time, but a later one has also changed the records of the backup's values. */
static pl_err review_removal(const struct entries *s, const struct pl_inherited *entry)
{
    const struct pl_listing *l = s->listing;
    bool untouched = false, removed = false;
    uint8_t id[PL_KV_ID_BYTES];
    for (size_t at = (size_t)(entry->end - l->inherited); is_part_of(l, at, entry);) {
        const struct pl_inherited *part = pl_inherited_next(l, &at);
        const struct pl_listed *listed = pl_listing_find(l, part->name);
        if (!listed || pl_kv_part_id(id, part->name) != PL_OK ||
            !pl_kv_slots_find(&s->saved->slots, id))
            continue;
        removed |= listed->removed;
        untouched |= memcmp(listed->id, part->id, PL_VALUE_ID) == 0;
    }
    const struct pl_api_loss_item item = {
        .kind = PL_LOSS_REMOVED, .name = s->saved->path, .path = true};
    return untouched && !removed ? reinstate(s, entry) : pl_loss_list_add(s->list, item);
}

static pl_err review_entry(const struct entries *s, const struct pl_inherited *record)
{
    struct pl_value value PL_CLEANUP(pl_value_free) = {0};
    struct pl_kv_entry *now PL_CLEANUP(pl_kv_entry_cleanup) = NULL;
    PL_TRY(pl_inherited_read(&value, &s->saved->reg, record));
    PL_TRY(pl_kv_entry_parse(s->saved, &value));
    PL_TRY(pl_kv_entry_new(&now, s->saved->hsm, NULL, record->name));
    PL_TRY(pl_kv_entry_read(now));
    if (*now->policy)
        return PL_OK;
    if (now->cell.value.removed)
        return review_removal(s, record);
    if (updated_us(s->saved) > updated_us(now))
        return reinstate(s, record);
    const struct pl_health_entry *item = pl_inventory_find(s->inventory, now->path, true);
    if (!item || !pl_secret_is_all_lost(item) || !has_other_value(s->saved, now))
        return PL_OK;
    PL_TRY(reinstate(s, record));
    PL_EACH_SLOT(slot, &now->slots) {
        const struct pl_api_loss_item lost = {.first = slot->version,
                                              .kind = PL_LOSS_REVERTED,
                                              .last = slot->version,
                                              .name = now->path,
                                              .path = true};
        PL_TRY(slot->version ? pl_loss_list_add(s->list, lost) : PL_OK);
    }
    return PL_OK;
}

static bool has_changed(void *arg, size_t item)
{
    const struct pl_listing *l = ((const struct entries *)arg)->listing;
    const struct pl_inherited *record = &l->inherited[item];
    const struct pl_listed *listed = pl_listing_find(l, record->name);
    return pl_kv_name_kind(pl_span_str(record->name)) == PL_KV_ENTRY && !record->removed &&
           listed && memcmp(listed->id, record->id, PL_VALUE_ID) != 0 &&
           pl_inherited_counts(l, item);
}

static pl_err visit_entry(void *arg, struct pl_register *reg, size_t item)
{
    struct entries s PL_CLEANUP(entries_free) = *(const struct entries *)arg;
    const struct pl_inherited *record = &s.listing->inherited[item];
    (void)reg;
    pl_hsm_enter();
    pl_err e = pl_kv_entry_new(&s.saved, s.hsm, NULL, "");
    if (e == PL_OK)
        e = review_entry(&s, record);
    if (e != PL_OK)
        s.order->report(s.order->arg, record->name, pl_hsm_detail(), e);
    return PL_OK;
}

pl_err pl_review_entries(struct pl_loss_list *list, struct pl_hsm *hsm, const struct pl_health *h,
                         const struct pl_review_order *order)
{
    struct pl_register reg PL_CLEANUP(pl_register_close) = {0};
    struct pl_listing l PL_CLEANUP(pl_listing_free) = {0};
    struct entries s = {.hsm = hsm, .list = list, .inventory = h, .order = order, .listing = &l};
    PL_TRY(pl_register_open(&reg, hsm, 0));
    PL_TRY(pl_register_list_kept(&reg, &l));
    struct pl_parallel work = {.visit = visit_entry,
                               .is_due = has_changed,
                               .arg = &s,
                               .items = l.inheritances,
                               .doing = "reviewing secrets"};
    return pl_parallel_run(&work, &reg);
}
