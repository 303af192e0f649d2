/* Which tracked descriptors are generations of one secret, and what each of them is called. */
#include "client/inventory/health.h"
#include "client/inventory/origin.h"
#include "private/inventory.h"

#include <stdlib.h>
#include <string.h>

enum { UNFINISHED_S = 70 * 60 }; /* a prepared share lasts an hour, and clocks differ */

/* The entries that have one key id and one binding. No others can share a secret. */
struct kin {
    size_t first, end;
};

static bool same_id(const uint8_t *a, const uint8_t *b) { return memcmp(a, b, PL_TRACKED_ID) == 0; }

const uint8_t *pl_entry_origin(const struct pl_health_entry *e)
{
    if (e->lineage.generation == 0)
        return e->lineage.id;
    return pl_span_zero(PL_ARR(e->history.origin)) ? NULL : e->history.origin;
}

/* Two secrets may have one name, and a disk that is bound again gets another secret. So without
 * origins, other shares count only for the same disk or the same label. */
bool pl_entries_share_secret(const struct pl_health_entry *a, const struct pl_health_entry *b)
{
    const struct pl_descent *x = &a->lineage, *y = &b->lineage;
    if (a->damaged || b->damaged || x->split != y->split ||
        memcmp(x->customer, y->customer, sizeof(x->customer)) != 0 ||
        memcmp(x->key_id, y->key_id, sizeof(x->key_id)) != 0 ||
        memcmp(x->bound, y->bound, sizeof(x->bound)) != 0)
        return false;
    if (pl_entry_origin(a) && pl_entry_origin(b))
        return same_id(pl_entry_origin(a), pl_entry_origin(b));
    return a->key.item_class == PL_ITEM_DISK ||
           (a->label && b->label && strcmp(a->label, b->label) == 0);
}

bool pl_entry_may_be_prepared(const struct pl_health_entry *e)
{
    return e->history.stage == PL_SPLIT_UNFINISHED &&
           pl_app_now().earliest_s < e->history.recorded_s + UNFINISHED_S;
}

bool pl_entry_is_unfinished_split(const struct pl_health_entry *e)
{
    return e->lineage.split && !e->lineage.generation && e->history.stage != PL_SPLIT_IN_USE;
}

bool pl_inventory_is_unfinished_split(const struct pl_key_health *item)
{
    const struct pl_health_entry *e = (const void *)item;
    bool lacks_share = false;
    PL_EACH_HOLDER(c, e)
        lacks_share |= pl_holder_is_absent(c) && c->vault->answered && !c->is->successor;
    return pl_entry_is_unfinished_split(e) && lacks_share;
}

/* A creator could invent later shares of another member's disk. An application cannot list the
 * records, and must be able to reshare a disk that an administrator has tracked. */
static bool may_succeed(const struct pl_health_entry *later, const struct pl_health_entry *e)
{
    return !later->key.maker || later->by_admin ||
           (pl_maker_is_application(later->maker) && e->by_admin) ||
           memcmp(later->maker, e->maker, sizeof(e->maker)) == 0;
}

static struct pl_origin origin_of(const struct pl_health *h, const struct pl_health_entry *e)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    struct pl_origin o;
    const bool known = pl_descriptor_read(&d, NULL, pl_span_of(e->key.descriptor)) == PL_OK &&
                       pl_origin_of(&o, h->hsm, &d) == PL_OK;
    return known ? o : (struct pl_origin){0};
}

/* Whether more than a label says that they are one secret. Any administrator can change a label. */
static bool is_linked(const struct pl_health_entry *later, const struct pl_health_entry *e)
{
    return e->key.item_class == PL_ITEM_DISK || (pl_entry_origin(later) && pl_entry_origin(e)) ||
           same_id(later->history.replaces, e->lineage.id);
}

/* An administrator can write any record, but cannot create shares in an application's name. */
static bool is_of_same_application(const struct pl_health *h, const struct pl_health_entry *later,
                                   const struct pl_health_entry *e)
{
    const bool is_of_backup = !h->vaults || !h->vault[0]->member;
    const struct pl_tally t = pl_tally(e);
    if (is_of_backup || e->customer || !(t.active || t.suspended))
        return true;
    const struct pl_origin own = origin_of(h, e);
    if (!*own.approved_policy)
        return own.described;
    if (t.active && !is_linked(later, e))
        return false;
    const struct pl_origin other = origin_of(h, later);
    return strcmp(own.approved_policy, other.approved_policy) == 0 &&
           other.generation == later->lineage.generation;
}

static bool may_be_frozen(const struct pl_health_entry *e)
{
    const struct pl_tally t = pl_tally(e);
    return !e->ended && (t.suspended || !t.active);
}

/* Whether `e` has earlier shares of the same secret that may still open it. Its descriptor is not
 * verified, because a forged one can only delay a deletion, whereas a genuine one that fails to
 * verify may name the last shares. */
static bool is_left_before(const struct pl_health_entry *e, const struct pl_health_entry *later)
{
    return e->label && !e->ended && e->key.verdict != PL_VERDICT_LOST &&
           pl_entry_precedes(e, later) && pl_entries_share_secret(e, later);
}

static bool claims_to_succeed(const struct pl_health *h, const struct pl_health_entry *later,
                              const struct pl_health_entry *e)
{
    if (later->customer) /* only that customer can have made its shares */
        return pl_entry_precedes(e, later) && pl_entries_share_secret(later, e);
    return pl_entry_precedes(e, later) && later->key.outside &&
           later->history.stage == PL_SPLIT_IN_USE && pl_entries_share_secret(later, e) &&
           may_succeed(later, e) && pl_tracked_verify(h->hsm, later->key.descriptor) == PL_OK;
}

/* Returns whether there is one. Later shares that are lost or deleted replace nothing. Frozen
 * shares do not get the name of deleted ones, because they may have a policy that was withdrawn. */
static bool find_successors(const struct pl_health *h, struct kin kin, struct pl_health_entry *e)
{
    const bool is_frozen = may_be_frozen(e);
    bool found = false;
    for (size_t i = kin.first; i < kin.end; i++) {
        struct pl_health_entry *later = h->entry[i];
        if ((!is_frozen && later->ended) || !claims_to_succeed(h, later, e))
            continue;
        if (!later->earlier && is_left_before(e, later))
            later->earlier = e;
        if (!is_of_same_application(h, later, e))
            continue;
        found = true;
        later->is_outlasted = later->ended;
        if (later->ended || later->key.verdict == PL_VERDICT_LOST)
            continue;
        e->reshared = true;
        e->replaced |= same_id(later->history.replaces, e->lineage.id);
        e->awaits_repair |= later->key.verdict != PL_VERDICT_OK && !later->reshared;
        e->awaits_backup |= later->key.not_backed_up && !later->reshared;
    }
    return found;
}

/* A disk's clone may depend on earlier shares, so they stay an item while they could open it. Once
 * they are frozen, they need no repair and no backup. */
static void mark_former(struct pl_health *h, struct pl_health_entry *e)
{
    const struct pl_tally t = pl_tally(e);
    e->key.former = true;
    e->superseded = e->reshared && t.suspended && !t.active;
    /* Whoever may write its record can call the present shares abandoned. */
    e->key.deletable =
        e->superseded && e->replaced && e->history.stage != PL_SPLIT_ABANDONED && !e->awaits_backup;
    e->key.not_backed_up &= !e->superseded;
    pl_entry_conclude(h, e);
}

bool pl_entry_awaits_deletion(const struct pl_health_entry *e)
{
    if (!e->key.deletable || e->awaits_repair || e->customer)
        return false;
    PL_EACH_HOLDER(c, e)
        if (c->is->frozen_by == PL_FROZEN_BY_RESHARE && c->vault->error == PL_OK)
            return true;
    return false;
}

static void place_generation(struct pl_health *h, struct kin kin, struct pl_health_entry *e)
{
    const bool unused = e->history.stage != PL_SPLIT_IN_USE && e->lineage.generation;
    const bool has_successors = find_successors(h, kin, e);
    e->outlasts = has_successors && !e->reshared && !unused;
    if (has_successors || unused)
        e->key.name =
            pl_health_text(h, "%s@%llu", e->label, (unsigned long long)e->lineage.generation);
    if (e->reshared || unused)
        mark_former(h, e);
}

bool pl_inventory_is_users(const struct pl_key_health *item)
{
    return pl_entry_is_users((const struct pl_health_entry *)item);
}

const char *pl_inventory_outlasted_name(const struct pl_key_health *item)
{
    const struct pl_health_entry *e = (const void *)item;
    return e->outlasts ? e->label : NULL;
}

static int by_kin(const struct pl_health_entry *a, const struct pl_health_entry *b)
{
    const struct pl_descent *x = &a->lineage, *y = &b->lineage;
    return memcmp(x->key_id, y->key_id, sizeof(x->key_id))
               ?: memcmp(x->bound, y->bound, sizeof(x->bound));
}

static int kin_newest_first(const void *a, const void *b)
{
    const struct pl_health_entry *x = *(struct pl_health_entry *const *)a;
    const struct pl_health_entry *y = *(struct pl_health_entry *const *)b;
    return by_kin(x, y)
               ?: (x->lineage.generation < y->lineage.generation) -
                      (x->lineage.generation > y->lineage.generation);
}

static int by_name(const void *a, const void *b)
{
    return strcmp((*(struct pl_health_entry *const *)a)->key.name,
                  (*(struct pl_health_entry *const *)b)->key.name);
}

static void sort(struct pl_health *h, int (*order)(const void *, const void *))
{
    if (h->entries)
        qsort((void *)h->entry, h->entries, sizeof(struct pl_health_entry *), order);
}

/* Whoever writes a record chooses its label, so a label that two items have names neither. Returns
 * whether there was one. */
static bool tell_apart(struct pl_health *h)
{
    const char *previous = "";
    bool renamed = false;
    for (size_t i = 0; i < h->entries; i++) {
        struct pl_health_entry *e = h->entry[i];
        const bool shared = strcmp(e->key.name, previous) == 0 ||
                            (i + 1 < h->entries && by_name(&h->entry[i], &h->entry[i + 1]) == 0);
        char id[2 * PL_TRACKED_ID + 1];
        previous = e->key.name;
        if (!shared || !e->label)
            continue;
        pl_hex(id, PL_ARR(e->lineage.id));
        e->key.name = pl_health_text(h, "%s.%s", e->key.name, id);
        renamed = true;
    }
    return renamed;
}

static bool has_copy(const struct pl_health_entry *item, const struct pl_copy_health *c)
{
    PL_EACH_PART(part, item)
        PL_EACH_HOLDER(own, part)
            if (own->vault == c->vault &&
                memcmp(own->holder.handle, c->holder.handle, sizeof(c->holder.handle)) == 0)
                return true;
    return false;
}

/* Deleting or repairing a tracked item would also change the copies that it has in common with
 * another. */
static void mark_if_overlapping(const struct pl_health *h, struct pl_health_entry *e)
{
    const bool needs_repair = e->is_followed && (e->lacks_copy || e->key.repairable);
    if (!e->label || !(pl_entry_is_unfinished_split(e) || e->has_lost_name || needs_repair))
        return;
    PL_EACH_HOLDER(c, e)
        for (size_t i = 0; i < h->entries; i++)
            e->overlaps |= h->entry[i] != e && has_copy(h->entry[i], c);
}

/* Returns whether this tracked item has since become a named key, because somebody has put its
 * descriptor into a folder. It must then be listed and repaired only once. */
static bool has_become_named(const struct pl_health *h, struct kin kin,
                             const struct pl_health_entry *e)
{
    if (!e->label || e->has_lost_name || e->key.item_class == PL_ITEM_DISK)
        return false;
    for (size_t i = kin.first; i < kin.end; i++) {
        const struct pl_health_entry *named = h->entry[i];
        if (named->key.outside || named->key.verdict == PL_VERDICT_LOST ||
            pl_kinship(&named->lineage, &e->lineage) != PL_KIN_SAME)
            continue;
        bool has_any = false, has_all = true;
        PL_EACH_HOLDER(c, e) {
            has_any |= has_copy(named, c);
            has_all &= !pl_holder_is_current(c) || has_copy(named, c);
        }
        if (has_any && has_all)
            return true;
    }
    return false;
}

static bool has_shown_copy(const struct pl_health_entry *e)
{
    PL_EACH_HOLDER(c, e)
        if (pl_holder_shows_copy(c))
            return true;
    return false;
}

/* A key that has lost its name can be restored only while the team keeps its descriptor. */
static bool is_obsolete(const struct pl_health_entry *e)
{
    if (!e->key.outside || (e->has_lost_name && pl_tally(e).deleted))
        return false;
    if (e->is_abandoned_key && !has_shown_copy(e))
        return true;
    return e->ended || (e->key.former && e->key.verdict == PL_VERDICT_LOST);
}

void pl_health_arrange(struct pl_health *h)
{
    sort(h, kin_newest_first);
    for (struct kin kin = {0}; kin.end < h->entries; kin.first = kin.end) {
        while (kin.end < h->entries && by_kin(h->entry[kin.first], h->entry[kin.end]) == 0)
            kin.end++;
        for (size_t i = kin.first; i < kin.end; i++) {
            h->entry[i]->is_twin = has_become_named(h, kin, h->entry[i]);
            if (h->entry[i]->label)
                place_generation(h, kin, h->entry[i]);
        }
    }
    for (size_t i = h->entries; i-- > 0;) {
        struct pl_health_entry *e = h->entry[i];
        if (!is_obsolete(e) && !e->is_twin)
            continue;
        h->entry[i] = h->entry[--h->entries];
        if (e->is_twin)
            continue;
        e->next = h->obsolete;
        h->obsolete = e;
    }
    for (size_t i = 0; i < h->entries; i++)
        mark_if_overlapping(h, h->entry[i]);
    sort(h, by_name);
    if (tell_apart(h))
        sort(h, by_name);
}

bool pl_inventory_is_earlier(const struct pl_key_health *item, const struct pl_health *h,
                             struct pl_bytes descriptor)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    const struct pl_health_entry *e = (const void *)item;
    if (!e->label || pl_descriptor_read(&d, NULL, pl_span_of(descriptor)) != PL_OK)
        return false;
    const struct pl_health_entry own = pl_health_entry_for(h, &d);
    return pl_entry_precedes(e, &own) && pl_entries_share_secret(e, &own);
}

const char *pl_inventory_last_resort(const struct pl_health *h, struct pl_bytes descriptor)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    char name[PL_HSM_NAME_MAX + 1];
    if (pl_descriptor_read(&d, NULL, pl_span_of(descriptor)) != PL_OK)
        return NULL;
    pl_tracked_name(name, &d);
    const struct pl_health_entry *e = pl_health_tracked(h, name);
    if (!e || e->reshared || (e->ended && e->history.stage == PL_SPLIT_IN_USE))
        return NULL;
    unsigned shown = 0;
    PL_EACH_HOLDER(c, e)
        shown += !pl_holder_is_absent(c) && !pl_holder_is_silent(c);
    for (size_t i = 0; shown < e->need.to_survive && i < h->entries; i++)
        if (is_left_before(h->entry[i], e))
            return h->entry[i]->key.name;
    return NULL;
}

bool pl_entry_precedes(const struct pl_health_entry *e, const struct pl_health_entry *later)
{
    return later->history.stage != PL_SPLIT_ABANDONED &&
           (e->history.stage == PL_SPLIT_ABANDONED ||
            e->lineage.generation < later->lineage.generation);
}

const struct pl_health_entry *pl_health_tracked(const struct pl_health *h, const char *name)
{
    for (const struct pl_health_entry *e = h->obsolete; e; e = e->next)
        if (e->label && strcmp(e->source, name) == 0)
            return e;
    for (size_t i = 0; i < h->entries; i++)
        if (h->entry[i]->label && strcmp(h->entry[i]->source, name) == 0)
            return h->entry[i];
    return NULL;
}

struct pl_health_entry pl_health_entry_for(const struct pl_health *h, const struct pl_descriptor *d)
{
    struct pl_health_entry own = {
        .lineage = pl_descent_of(d),
        .key.item_class = pl_span_zero(PL_ARR(d->m.bound)) ? PL_ITEM_SECRET : PL_ITEM_DISK};
    char name[PL_HSM_NAME_MAX + 1];
    pl_tracked_name(name, d);
    const struct pl_health_entry *e = pl_health_tracked(h, name);
    if (e) {
        own.label = e->label;
        own.history = e->history;
        own.reshared = e->reshared;
        own.key.name = e->key.name;
    }
    return own;
}
