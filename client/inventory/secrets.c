/* A KV secret as one item. Its parts are its record, and the split keys or the KV keys of all its
 * values. */
#include "client/inventory/builds.h"
#include "client/earlier/advice.h"
#include "client/inventory/sources.h"
#include "client/vault_list/agents.h"
#include "client/vault_list/team.h"
#include "private/secrets.h"

#include <string.h>

enum { ALIKE_SOUGHT = 64 };

static void add_part(struct pl_health_entry *item, struct pl_health_entry *part)
{
    part->next = item->parts;
    item->parts = part;
}

/* The record counts once for each set of vaults whose majority a read or a write needs. */
static pl_err add_record(struct pl_sources *s, struct pl_health_entry *item, uint64_t holders,
                         struct pl_record_set set)
{
    struct pl_health *h = s->report;
    const struct pl_register *reg = &s->reader->reg;
    struct pl_health_entry *e;
    PL_TRY(pl_entry_new(&e, h, ""));
    PL_TRY(pl_entry_reserve(h, e, reg->n));
    pl_entry_set_kind(e, PL_KIND_RECORD, 1, set.size);
    for (size_t i = 0; i < reg->n; i++) {
        struct pl_health_vault *v = pl_health_vault_of(h, reg->vault_id[i]);
        if (!v)
            continue;
        struct pl_copy_health *c = pl_entry_add_copy(e, v);
        const bool listed = s->listing.vaults >> i & 1;
        c->is->state = holders >> i & 1 ? PL_COPY_ACTIVE
                       : listed         ? PL_COPY_ABSENT
                                        : PL_COPY_UNKNOWN;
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

static void show_weakest(struct pl_health *h, struct pl_health_entry *item,
                         const struct pl_named *path)
{
    struct pl_health_entry *const parts = item->parts;
    pl_entry_unite(item, parts);
    item->source = path->name;
    item->key.name = path->path;
    item->key.maker = path->guarded ? NULL : parts->key.maker; /* anybody repairs a guarded one */
    item->key.type = parts->key.type;
    item->key.custody = parts->key.custody;
    item->key.item_class = PL_ITEM_SECRET;
    item->key.is_path = true;
    item->created_us = path->created_us;
    pl_entry_conclude(h, item);
}

/* ---- Values in guarded records --------------------------------------------------------------- */

static enum pl_kv_owner owner_of(const struct pl_sources *s, const char *key)
{
    return pl_roster_kv_owner(pl_anchor_roster(s->report->hsm->anchor), key);
}

static bool is_retired(const struct pl_health_entry *key, const struct pl_kv_slot *slot)
{
    unsigned refusing = 0;
    PL_EACH_HOLDER(c, key)
        refusing += c->is->min_version > slot->key_version;
    return refusing && key->key.holders - refusing < key->need.to_survive;
}

/* Whether this is the approved policy kv.NAME, and names a member NAME who has left. The roster
 * alone does not show that once the agent's other policy is withdrawn. */
static bool names_former_agent(const struct pl_health *h, const char *policy)
{
    const struct pl_roster *roster = pl_anchor_roster(h->hsm->anchor);
    const char *agent = pl_kv_policy_agent(policy);
    if (!agent || pl_roster_named(roster, pl_span_str(agent)))
        return false;
    for (size_t i = 0; i < roster->approved.n; i++) {
        const struct pl_span text = pl_builds_template(h, roster->approved.v[i].sha256);
        if (strcmp(roster->approved.v[i].name, policy) != 0 || !text.n)
            continue;
        const struct pl_span clients =
            pl_json_member(pl_json_member(text, "principals"), "clients");
        return pl_json_member(pl_json_member(clients, agent), "member").n > 0;
    }
    return false;
}

/* Whether the team has deleted or retired the keys of all values of a former agent's secret. */
static bool is_given_up(const struct pl_sources *s, const struct pl_named *path)
{
    if (!path->guarded || !path->slots.n || !s->listed_all)
        return false;
    PL_EACH_SLOT(slot, &path->slots) {
        const struct pl_named *key = pl_sources_find(s, (const char *)slot->key.p);
        if (key && key->recorded && !key->recorded->ended && !is_retired(key->recorded, slot))
            return false;
    }
    const enum pl_kv_owner owner = owner_of(s, (const char *)path->slots.at->key.p);
    if (owner == PL_KV_OF_AGENT)
        return names_former_agent(s->report, pl_listing_find(&s->guarded, path->name)->policy);
    return owner == PL_KV_OF_FORMER_AGENT;
}

static pl_err add_lost(struct pl_sources *s, struct pl_health_entry *item,
                       const struct pl_kv_slot *slot, const char *because)
{
    struct pl_health_entry *e;
    PL_TRY(pl_entry_new(&e, s->report, ""));
    e->damaged = !s->listed_all;
    e->key.warning = e->lost_because = because;
    e->value_version = slot->version;
    pl_entry_assess(s->report, e);
    add_part(item, e);
    return PL_OK;
}

/* A member that does not show its share may have the version. */
static bool lacks_version(const struct pl_health_entry *key, const struct pl_kv_slot *slot)
{
    const struct pl_reach reach = pl_entry_reach(key);
    unsigned possible = 0;
    PL_EACH_HOLDER(c, key)
        possible += pl_holder_is_silent(c) || pl_holder_is_hidden(c) || c->is->share.voted ||
                    c->is->version >= slot->key_version;
    return reach.held && slot->key_version > reach.derivable && possible < key->need.to_survive;
}

/* The vaults that have every part of a value. One that was added just now counts as complete. */
static uint64_t holders_of_parts(const struct pl_sources *s, const struct pl_named *path,
                                 const struct pl_kv_slot *slot)
{
    char name[PL_HSM_NAME_MAX + 1];
    uint64_t holders = UINT64_MAX;
    if (!pl_kv_slots_find(&path->settled, slot->sealed.id))
        return holders;
    for (unsigned i = 0; i < slot->sealed.parts; i++) {
        pl_kv_part_name(name, path->name, slot->sealed.id, i);
        const struct pl_listed *part = pl_listing_find(&s->guarded, name);
        holders &= part ? part->holders : 0;
    }
    return holders;
}

static pl_err add_wrapped(struct pl_sources *s, struct pl_health_entry *item,
                          const struct pl_named *path, const struct pl_kv_slot *slot)
{
    const struct pl_named *named = pl_sources_find(s, (const char *)slot->key.p);
    const struct pl_health_entry *key = named ? named->recorded : NULL;
    if (!key || key->ended) {
        PL_TRY(add_lost(s, item, slot, key ? "its key is deleted" : "its key is gone"));
        item->parts->kv_key = key;
        return PL_OK;
    }
    if (is_retired(key, slot))
        return add_lost(s, item, slot, "its version of the key is retired");
    if (pl_kv_slots_find(&path->settled, slot->sealed.id) && lacks_version(key, slot))
        return add_lost(s, item, slot, "its version of the key is gone");
    if (!holders_of_parts(s, path, slot))
        return add_lost(s, item, slot, "a part of its value is gone");
    for (const struct pl_health_entry *e = item->parts; e; e = e->next)
        if (e->copy == key->copy)
            return PL_OK;
    struct pl_health_entry *e = pl_health_copy(s->report, key, sizeof(*key));
    PL_REQUIRE(e, NO_MEMORY);
    e->kv_key = key;
    e->kv_owner = owner_of(s, key->key.name);
    /* What concerns the key's name or age is said once, about the key. */
    e->pins = PL_PINS_NONE;
    e->contest = e->forged_pin = NULL;
    e->created_s = 0;
    e->key.unpinned = e->restoring = false;
    add_part(item, e);
    return PL_OK;
}

struct pl_alike {
    const struct pl_alike *next;
    const struct pl_named *path;
    uint64_t holders;
    struct pl_health_entry *parts;
};

static bool is_simple(const struct pl_named *path)
{
    return path->guarded && path->slots.n == 1 && !path->slots.at->sealed.parts;
}

static struct pl_health_entry *find_alike(const struct pl_sources *s, const struct pl_named *path,
                                          uint64_t holders)
{
    const struct pl_alike *a = is_simple(path) ? s->alike : NULL;
    for (unsigned i = 0; a && i < ALIKE_SOUGHT; a = a->next, i++)
        if (a->holders == holders && pl_span_eq(a->path->sets, path->sets) &&
            pl_span_eq(a->path->slots.at->key, path->slots.at->key) &&
            a->path->slots.at->key_version == path->slots.at->key_version)
            return a->parts;
    return NULL;
}

/* The writer's clock is compared with the vaults', to the second. */
static bool is_newer_than_backup(const struct pl_health *h, const struct pl_named *path)
{
    for (size_t i = 0; i < h->summary.members; i++)
        if (h->vault[i]->backup_s >= path->added_s)
            return false;
    return pl_anchor_roster(h->hsm->anchor)->m.custodians.n > 0;
}

/* ---- The item -------------------------------------------------------------------------------- */

static pl_err add_parts(struct pl_sources *s, struct pl_health_entry *item,
                        const struct pl_named *path, uint64_t holders)
{
    for (struct pl_rd sets = pl_rd(path->sets); pl_rd_left(&sets);)
        PL_TRY(add_record(s, item, holders, pl_sets_next(&s->reader->reg, &sets)));
    PL_EACH_SLOT(slot, &path->slots) {
        PL_TRY(path->guarded ? add_wrapped(s, item, path, slot) : PL_OK);
        for (unsigned i = 0; !path->guarded && slot->version && i < slot->sealed.parts; i++)
            PL_TRY(add_value(s, item, path, slot, i));
    }
    if (!is_simple(path) || item->parts->value_version)
        return PL_OK;
    const struct pl_alike alike = {s->alike, path, holders, item->parts};
    s->alike = pl_health_copy(s->report, &alike, sizeof(alike));
    return PL_OK;
}

pl_err pl_secret_add(struct pl_sources *s, const struct pl_named *path)
{
    struct pl_health_entry *item;
    uint64_t holders =
        pl_listing_find(path->guarded ? &s->guarded : &s->listing, path->name)->holders;
    PL_EACH_SLOT(slot, &path->slots)
        holders &= (path->guarded ? holders_of_parts(s, path, slot) : 0) ?: UINT64_MAX;
    PL_TRY(pl_entry_new(&item, s->report, ""));
    if (is_given_up(s, path)) {
        item->key.name = path->path;
        item->next = s->report->given_up;
        s->report->given_up = item;
        return PL_OK;
    }
    item->parts = find_alike(s, path, holders);
    PL_TRY(item->parts ? PL_OK : add_parts(s, item, path, holders));
    if (!item->parts || item->parts->kind == PL_KIND_RECORD) /* it has only settings */
        return PL_OK;
    show_weakest(s->report, item, path);
    item->is_split = !path->guarded;
    item->last_value = path->version;
    if (path->guarded && item->key.verdict != PL_VERDICT_LOST && !item->key.unrecoverable) {
        item->dated_ahead = !item->key.not_backed_up && path->added_s > pl_clock_about(1).latest_s;
        item->key.not_backed_up |= is_newer_than_backup(s->report, path);
    }
    return pl_health_add(s->report, item);
}

/* ---- The keys that secrets need -------------------------------------------------------------- */

static pl_err note_need(struct pl_health *h, const struct pl_health_entry *key,
                        const struct pl_kv_need *need)
{
    struct pl_needed_key *n = h->needed_keys;
    while (n && n->key != key)
        n = n->next;
    if (!n) {
        n = pl_health_alloc(h, sizeof(*n));
        PL_REQUIRE(n, NO_MEMORY);
        *n = (struct pl_needed_key){.next = h->needed_keys, .key = key, .version = UINT32_MAX};
        h->needed_keys = n;
    }
    if (need->version < n->version) {
        n->version = need->version;
        n->path = pl_health_text(h, "%s", need->path);
    }
    return PL_OK;
}

pl_err pl_secrets_note_needs(struct pl_sources *s)
{
    struct pl_kv_need need = {.path = ""};
    if (!s->reader)
        return PL_OK;
    PL_TRY(pl_wr_end(&s->kv_needs));
    struct pl_rd r = pl_rd(pl_wr_span(&s->kv_needs));
    while (pl_kv_needs_next(&need, &r, &s->reader->reg)) {
        const struct pl_named *key = pl_sources_find(s, need.key);
        if (key && key->recorded && owner_of(s, need.key) != PL_KV_OF_FORMER_AGENT)
            PL_TRY(note_need(s->report, key->recorded, &need));
    }
    return PL_OK;
}

/* ---- Mounts ---------------------------------------------------------------------------------- */

static unsigned percent_used(uint64_t left, uint64_t all)
{
    return left < all ? (unsigned)((all - left) * 100 / all) : 0;
}

pl_err pl_secrets_check_room(struct pl_sources *s)
{
    struct pl_guarded_room room = {0};
    if (s->guarded.names || s->guarded.strays)
        PL_TRY(pl_guarded_room(&room, &s->reader->reg));
    const unsigned records = percent_used(room.records, PL_LIMIT_SECRETS);
    const unsigned bytes = percent_used(room.bytes, PL_LIMIT_SECRETS_BYTES);
    s->report->records.plain = s->listing.names;
    if (!room.answered)
        return PL_OK;
    s->report->records.guarded =
        room.records < PL_LIMIT_SECRETS ? PL_LIMIT_SECRETS - room.records : 0;
    s->report->records.secrets_percent = records > bytes ? records : bytes;
    return PL_OK;
}

void pl_health_mounts(struct pl_health *h)
{
    for (const struct pl_health_entry *e = h->given_up; e; e = e->next)
        pl_health_note(
            h, e->key.name,
            "unreadable, because the team has deleted or retired the KV key of its former agent; "
            "the path stays taken, and pleiad-kv(1) says how to free it");
    if (h->unlocked_mount)
        pl_health_note(h, h->unlocked_mount,
                       "values from before the team's upgrade, which could come back without the "
                       "quorum once destroyed; an agent converts its own within ten minutes, and "
                       "so does `pleiad kv migrate %s` in its folder",
                       h->unlocked_mount);
    pl_health_advise_migration(h);
}
