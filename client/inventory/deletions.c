#include "client/inventory/deletions.h"
#include "client/inventory/problem.h"
#include "client/place.h"
#include "client/records/kinds/deleted.h"
#include "client/records/kinds/transit.h"
#include "private/deletions.h"

#include <string.h>
#include <time.h>

enum {
    DATE_CHARACTERS = 10,
    SLACK_S = 86400, /* for the clocks of an agent and of the vaults */
};

struct pl_deletion {
    struct pl_deletion *next;
    const char *memo; /* the name of its record */
    /* It is no item of the report. NULL: the memo has been removed, or its key is tracked. */
    struct pl_health_entry *of;
    struct pl_span transit; /* the agent's file, which names the keys of versions from Vault */
    int64_t deleted_s;
};

/* ---- The memos ------------------------------------------------------------------------------- */

static struct pl_health_entry *entry_of(struct pl_health *h, struct pl_span descriptor)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    struct pl_health_entry *e = NULL;
    if (!descriptor.n || pl_descriptor_read(&d, NULL, descriptor) != PL_OK ||
        pl_entry_of(&e, h, &d) != PL_OK)
        return NULL;
    e->key.descriptor = pl_bytes_of(pl_health_keep(h, descriptor));
    return h->no_memory ? NULL : e;
}

void pl_deletions_take(struct pl_health *h, const char *name, const struct pl_bundle *files)
{
    struct pl_health_entry *e = files ? entry_of(h, pl_deleted_descriptor(name, files)) : NULL;
    struct pl_deletion *d = e || !files ? h->deletions : NULL;
    while (d && strcmp(d->memo, name) != 0)
        d = d->next;
    if (!d && e && (d = pl_health_alloc(h, sizeof(*d)))) {
        *d = (struct pl_deletion){.next = h->deletions, .memo = pl_health_text(h, "%s", name)};
        h->deletions = d;
    }
    if (!d)
        return;
    d->of = e;
    const struct pl_bundled *transit = e ? pl_bundle_file(files, PL_STORE_TRANSIT) : NULL;
    d->transit = transit ? pl_health_keep(h, pl_wr_span(&transit->bytes)) : (struct pl_span){0};
    d->deleted_s = e ? (int64_t)(files->version & UINT32_MAX) : 0;
}

void pl_deletions_omit_tracked(struct pl_health *h)
{
    for (struct pl_deletion *d = h->deletions; d; d = d->next)
        for (size_t i = 0; d->of && i < h->entries; i++)
            if (h->entry[i]->has_lost_name &&
                pl_kinship(&h->entry[i]->lineage, &d->of->lineage) == PL_KIN_SAME)
                d->of = NULL;
}

static struct pl_held *copy_at(const struct pl_health *h, const struct pl_health_vault *v,
                               const uint8_t handle[static PL_HANDLE_BYTES])
{
    struct pl_held *held = NULL;
    return pl_held_find(&held, h, v, handle) == PL_OK ? held : NULL;
}

static bool is_deleted(const struct pl_held *held)
{
    return held && held->item && pl_copy_state_of(held->item->state, NULL) == PL_COPY_DELETED;
}

/* Any creator can write a memo, so it counts only while the vaults have such a key. */
static bool is_pending(const struct pl_health *h, const struct pl_deletion *d)
{
    if (d->of)
        PL_EACH_HOLDER(c, d->of)
            if (is_deleted(copy_at(h, c->vault, c->holder.handle)))
                return true;
    return false;
}

/* Whether the key was restored by a program that has recorded neither its name nor a label. */
static bool has_unaccounted_copy(const struct pl_health *h, const struct pl_deletion *d)
{
    if (!d->of)
        return false;
    PL_EACH_HOLDER(c, d->of) {
        const struct pl_held *held = copy_at(h, c->vault, c->holder.handle);
        if (held && held->live && !held->explained)
            return true;
    }
    return false;
}

static bool is_ambiguous(const struct pl_health *h, const struct pl_deletion *d)
{
    for (const struct pl_deletion *other = h->deletions; other; other = other->next)
        if (other != d && other->of && strcmp(other->of->key.name, d->of->key.name) == 0 &&
            is_pending(h, other))
            return true;
    for (size_t i = 0; i < h->entries; i++)
        if (strcmp(h->entry[i]->key.name, d->of->key.name) == 0)
            return true;
    return false;
}

/* NAME.deleted-ID, which tells keys of one name apart. */
static const char *full_name(char out[static PL_DELETED_NAME_SIZE], const struct pl_deletion *d)
{
    struct pl_wr w = pl_wr_fixed(out, PL_DELETED_NAME_SIZE - 1);
    pl_tracked_deleted_label(&w, d->of->key.name, d->of->lineage.id);
    out[w.n] = '\0';
    return out;
}

/* The name that `pleiad key restore` takes for it. */
static const char *name_of(struct pl_health *h, const struct pl_deletion *d)
{
    char full[PL_DELETED_NAME_SIZE];
    return is_ambiguous(h, d) ? pl_health_text(h, "%s", full_name(full, d)) : d->of->key.name;
}

static const struct pl_deletion *find_memo(const struct pl_health *h, const char *name)
{
    for (const struct pl_deletion *d = h->deletions; d; d = d->next) {
        char full[PL_DELETED_NAME_SIZE];
        if (!d->of)
            continue;
        if (strcmp(full_name(full, d), name) == 0 ||
            (strcmp(d->of->key.name, name) == 0 && is_pending(h, d) && !is_ambiguous(h, d)))
            return d;
    }
    return NULL;
}

struct pl_bytes pl_inventory_deleted(const struct pl_health *inventory, const char *name)
{
    const struct pl_deletion *d = find_memo(inventory, name);
    return d ? d->of->key.descriptor : (struct pl_bytes){0};
}

struct pl_bytes pl_inventory_next_deleted(char out_name[static PL_DELETED_NAME_SIZE],
                                          const struct pl_health *inventory, const void **cursor)
{
    const struct pl_deletion *last = *cursor, *d = last ? last->next : inventory->deletions;
    while (d && !d->of)
        d = d->next;
    if (!d)
        return (struct pl_bytes){0};
    full_name(out_name, d);
    *cursor = d;
    return d->of->key.descriptor;
}

pl_err pl_deletions_track_restored(size_t *out_keys, struct pl_hsm *hsm, const struct pl_health *h,
                                   bool dry_run)
{
    *out_keys = 0;
    for (const struct pl_deletion *d = h->deletions; d; d = d->next) {
        if (!has_unaccounted_copy(h, d) || pl_tracked_verify(hsm, d->of->key.descriptor) != PL_OK)
            continue;
        if (!dry_run)
            PL_TRY(pl_deleted_track(hsm, pl_span_of(d->of->key.descriptor), true));
        ++*out_keys;
    }
    return PL_OK;
}

static bool may_exist(const struct pl_health *h, const struct pl_deletion *d)
{
    PL_EACH_HOLDER(c, d->of)
        if (c->vault->member && (!c->vault->shown.listed || copy_at(h, c->vault, c->holder.handle)))
            return true;
    return false;
}

void pl_deletions_expire(struct pl_hsm *hsm, const struct pl_health *h)
{
    for (const struct pl_deletion *d = h->deletions; d; d = d->next)
        if (d->of && time(NULL) > d->deleted_s + PL_TOMBSTONE_S + SLACK_S && !may_exist(h, d))
            (void)!pl_deleted_remove(hsm, d->memo); /* or else a later repair does it */
}

static bool is_restorable(const struct pl_health *h, const struct pl_health_entry *e)
{
    unsigned deleted = 0;
    PL_EACH_HOLDER(c, e)
        deleted += is_deleted(copy_at(h, c->vault, c->holder.handle));
    return deleted && deleted >= e->need.to_survive && !e->key.is_path;
}

void pl_deletions_each_restorable(const struct pl_health *h,
                                  void (*found)(void *arg, const struct pl_health_entry *e),
                                  void *arg)
{
    for (const struct pl_deletion *d = h->deletions; d; d = d->next)
        if (d->of && is_restorable(h, d->of))
            found(arg, d->of);
    for (size_t i = 0; i < h->entries; i++)
        if (is_restorable(h, h->entry[i]))
            found(arg, h->entry[i]);
}

/* ---- Versions from Vault --------------------------------------------------------------------- */

/* The name of such a key has a fingerprint of its material, so one key of that name is enough. */
static bool has_better_namesake(const struct pl_health *h, const struct pl_deletion *d)
{
    for (const struct pl_deletion *other = h->deletions; other; other = other->next)
        if (is_pending(h, other) && strcmp(other->of->key.name, d->of->key.name) == 0 &&
            other->deleted_s > d->deleted_s)
            return true;
    for (size_t i = 0; i < h->entries; i++)
        if (strcmp(h->entry[i]->key.name, d->of->key.name) == 0 && !h->entry[i]->ended &&
            pl_tally(h->entry[i]).possible)
            return true;
    return false;
}

/* An agent has written the list of versions, and could put any deleted key into it. */
static bool is_version_of(const char *name, const char *key)
{
    const size_t n = strlen(key);
    return strncmp(name, key, n) == 0 &&
           strncmp(name + n, TRANSIT_OLDER_INFIX, strlen(TRANSIT_OLDER_INFIX)) == 0;
}

pl_err pl_inventory_deleted_versions(struct pl_wr *out, struct pl_health *h, const char *name,
                                     struct pl_bytes transit)
{
    const struct pl_deletion *key = find_memo(h, name);
    const struct pl_span file = key ? key->transit : pl_span_of(transit);
    for (const struct pl_deletion *d = h->deletions; file.n && d; d = d->next) {
        if (!is_pending(h, d) || !is_version_of(d->of->key.name, key ? key->of->key.name : name) ||
            !pl_transit_names_key(file, d->of->key.name) || has_better_namesake(h, d))
            continue;
        pl_wr_str(out, out->n ? "," : "");
        pl_wr_str(out, name_of(h, d));
    }
    PL_REQUIRE(!h->no_memory, NO_MEMORY);
    return pl_wr_end(out);
}

/* ---- Warnings -------------------------------------------------------------------------------- */

/* No repair replaces the copies of a deleted key, so they become fewer as vaults leave. A vault
 * without its witnesses lists no deleted copies. */
static bool may_remain(const struct pl_health *h, const struct pl_copy_health *c)
{
    if (!c->vault->member && !c->vault->leaving)
        return false;
    if (c->vault->shown.listed && !c->vault->unwitnessed)
        return copy_at(h, c->vault, c->holder.handle) != NULL;
    return !c->is->successor || c->at_restored;
}

static const char *outlook_of(struct pl_health *h, const struct pl_health_entry *e)
{
    unsigned remaining = 0;
    PL_EACH_HOLDER(c, e)
        remaining += may_remain(h, c);
    if (remaining < e->need.to_survive)
        return "; too few of its copies are left to restore it, so only a backup may have it";
    const char *remedy =
        pl_health_text(h, "; the %s keeps such a key with `pleiad key restore --key NAME`",
                       e->customer ? "customer" : "quorum");
    if (remaining == e->key.holders)
        return remedy;
    return pl_health_text(h, "%s, but only %u of its %zu copies are left, and it needs %u", remedy,
                          remaining, (size_t)e->key.holders, e->need.to_survive);
}

static bool is_deleted_item(const struct pl_health_entry *e)
{
    return !e->parts && !e->key.is_path && e->key.holders && pl_tally(e).deleted;
}

enum ending { OUTLASTS, ENDS_ANYWAY, ENDS_AVOIDABLY };

/* A silent vault that stays may never return, so its copy does not count as kept. A silent one that
 * leaves is taken to be dead, so nobody can save a key that needs its copy. */
static enum ending ending_of(const struct pl_health *h, const struct pl_health_entry *e,
                             const struct pl_place *leaving, size_t n)
{
    unsigned remaining = 0, lost = 0, dead = 0, kept = 0;
    PL_EACH_HOLDER(c, e) {
        if (!may_remain(h, c))
            continue;
        const bool leaves = pl_place_find(leaving, n, c->vault->place.vault_id) != NULL;
        remaining++;
        lost += leaves;
        dead += leaves && !c->vault->shown.listed;
        kept += !leaves && copy_at(h, c->vault, c->holder.handle);
    }
    if (!lost || remaining < e->need.to_survive || kept >= e->need.to_survive)
        return OUTLASTS;
    return lost > dead && remaining - dead >= e->need.to_survive ? ENDS_AVOIDABLY : ENDS_ANYWAY;
}

void pl_inventory_each_unrestorable(struct pl_health *h, const struct pl_place *leaving, size_t n,
                                    pl_unrestorable_callback *found, void *arg)
{
    for (const struct pl_deletion *d = h->deletions; d; d = d->next) {
        const enum ending ending = is_pending(h, d) ? ending_of(h, d->of, leaving, n) : OUTLASTS;
        if (ending != OUTLASTS)
            found(arg, name_of(h, d), ending == ENDS_AVOIDABLY);
    }
    for (size_t i = 0; i < h->entries; i++) {
        const struct pl_health_entry *e = h->entry[i];
        const enum ending ending = is_deleted_item(e) ? ending_of(h, e, leaving, n) : OUTLASTS;
        if (ending != OUTLASTS)
            found(arg, e->key.name, ending == ENDS_AVOIDABLY);
    }
}

static void warn_of_memo(struct pl_health *h, const struct pl_deletion *d)
{
    const char *name = name_of(h, d);
    /* The time of day tells apart the keys that have had one name. */
    const int shown = name == d->of->key.name ? DATE_CHARACTERS : PL_TIME_LEN;
    const char *text =
        pl_health_text(h, "deleted, and to be destroyed on %.*s%s", shown,
                       pl_date(d->deleted_s + PL_TOMBSTONE_S).text, outlook_of(h, d->of));
    /* A warning about many keys names only the first few, and nobody could guess a full name. */
    if (name == d->of->key.name)
        pl_health_note(h, name, "%s", text);
    else
        pl_health_note(h, NULL, "%s: %s", name, text);
}

static bool has_memo(const struct pl_health *h, const uint8_t handle[static PL_HANDLE_BYTES])
{
    for (const struct pl_deletion *d = h->deletions; d; d = d->next)
        if (d->of && d->of->key.holders &&
            memcmp(d->of->copy->holder.handle, handle, PL_HANDLE_BYTES) == 0)
            return true;
    return false;
}

/* Whether this is the first copy of a typed key that is deleted everywhere and that nothing
 * describes. A changed agent can free a name without writing the memo. */
static bool begins_nameless_key(const struct pl_health *h, size_t vault, const struct pl_held *c)
{
    if (!is_deleted(c) || c->explained ||
        pl_key_type_of(pl_span_str(c->item->type)) == PL_KEY_RAW_SHARE)
        return false;
    for (size_t i = 0; i < h->summary.members; i++) {
        const struct pl_held *other = copy_at(h, h->vault[i], c->item->handle);
        if (other && (i < vault || other->live || other->explained))
            return false;
    }
    return !has_memo(h, c->item->handle);
}

static void warn_of_nameless(struct pl_health *h)
{
    size_t n = 0;
    for (size_t i = 0; i < h->summary.members; i++)
        PL_EACH_HELD(c, h->vault[i])
            n += begins_nameless_key(h, i, c);
    if (n)
        pl_health_note(h, NULL,
                       "%zu deleted %s no record, and will be destroyed within seven days; a "
                       "folder that knew such a key has its descriptor in keys/",
                       n, n == 1 ? "key has" : "keys have");
}

void pl_deletions_each_restored(struct pl_health *h)
{
    char full[PL_DELETED_NAME_SIZE];
    struct pl_problem p = {.status = PL_HEALTH_DEGRADED};
    say(&p, REPAIR, "it was deleted and then restored, and the team does not track it yet");
    for (const struct pl_deletion *d = h->deletions; d; d = d->next)
        if (has_unaccounted_copy(h, d))
            pl_health_problem(h, pl_health_text(h, "%s", full_name(full, d)), p);
}

void pl_health_deletions(struct pl_health *h)
{
    for (const struct pl_deletion *d = h->deletions; d; d = d->next)
        if (is_pending(h, d))
            warn_of_memo(h, d);
    if (!pl_roster_is_strict(h->holds.roster) && !h->customers.caller)
        return;
    for (size_t i = 0; i < h->entries; i++) {
        const struct pl_health_entry *e = h->entry[i];
        if (is_deleted_item(e))
            pl_health_note(h, e->key.name, "deleted, and to be destroyed within seven days%s",
                           outlook_of(h, e));
    }
    warn_of_nameless(h);
}
