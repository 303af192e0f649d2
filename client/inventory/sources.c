/* Reading descriptors from the team's records and from the folder. Whatever is damaged becomes an
 * item of unknown health. It then explains no copy, so its copies count as unaccounted. */
#include "client/records/guarded/guarded.h"
#include "client/inventory/sources.h"
#include "client/inventory/aftermath.h"
#include "client/inventory/builds.h"
#include "client/inventory/deletions.h"
#include "client/inventory/owners.h"
#include "client/inventory/requests.h"
#include "client/place.h"
#include "client/records/register/abridged.h"
#include "client/records/register/mark.h"
#include "client/records/register/pins.h"
#include "client/records/sync/bundle.h"
#include "client/records/sync/sync.h"
#include "client/store/app_names.h"
#include "client/vault_list/team.h"

#include <search.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { MENTIONS_BYTES = 1 << 30 };

static int by_name(const void *a, const void *b) { return strcmp(a, b); }
static void keep_node(void *node) { (void)node; }

void pl_sources_free(struct pl_sources *s)
{
    tdestroy(s->tree, keep_node);
    pl_wr_free(&s->mentions);
    pl_wr_free(&s->kv_needs);
    pl_listing_free(&s->listing);
    pl_listing_free(&s->guarded);
    pl_kv_entry_free(s->reader);
}

struct pl_named *pl_sources_find(const struct pl_sources *s, const char *name)
{
    struct pl_named **node = (struct pl_named **)tfind(name, &s->tree, by_name);
    return node ? *node : NULL;
}

pl_err pl_sources_find_or_add(struct pl_named **out, struct pl_sources *s, const char *name)
{
    *out = pl_sources_find(s, name);
    if (*out)
        return PL_OK;
    struct pl_named *named = *out = pl_health_alloc(s->report, sizeof(*named));
    PL_REQUIRE(named, NO_MEMORY);
    (void)snprintf(named->name, sizeof(named->name), "%s", name);
    PL_REQUIRE(tsearch(named, &s->tree, by_name), NO_MEMORY);
    named->next = s->names;
    s->names = named;
    pl_steps_count(&s->report->steps, "reading descriptors");
    return PL_OK;
}

/* ---- Mentions -------------------------------------------------------------------------------- */

static void mention(struct pl_sources *s, const struct pl_named *by, const struct pl_descriptor *of,
                    const uint8_t handle[static 16])
{
    struct pl_mention m = {.by = by, .of = pl_descent_of(of)};
    m.is_attempt = of->type == PL_KEY_RAW_SHARE && strcmp(of->m.name, by->name) == 0;
    memcpy(m.handle, handle, sizeof(m.handle));
    pl_wr_bytes(&s->mentions, pl_span(&m, sizeof(m)));
}

static void mention_holders(struct pl_sources *s, const struct pl_named *by,
                            const struct pl_descriptor *d)
{
    for (size_t i = 0; i < d->m.vaults.n; i++)
        mention(s, by, d, d->m.vaults.v[i].handle);
}

/* All copies of a typed key have one handle, so a wanted state cannot claim another key's. */
static void mention_wanted(struct pl_sources *s, struct pl_named *by, const struct pl_descriptor *d,
                           const struct pl_api_wanted *m)
{
    by->needs_spares |= m->moves;
    for (size_t i = 0; d->type == PL_KEY_RAW_SHARE && i < m->formers.n; i++)
        mention(s, by, d, m->formers.v[i].handle);
}

static bool is_former_or_unfinished(enum pl_store_kind kind)
{
    return pl_store_is_former(kind) || kind == PL_STORE_NEXT || kind == PL_STORE_PENDING ||
           kind == PL_STORE_NEW || kind == PL_STORE_NEXT_NEW;
}

static void mention_text(struct pl_sources *s, const struct pl_named *by, struct pl_span text)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    if (pl_descriptor_read(&d, NULL, text) == PL_OK)
        mention_holders(s, by, &d);
}

/* ---- Entries --------------------------------------------------------------------------------- */

static pl_err damaged(struct pl_health_entry **out, struct pl_health *h, const char *name,
                      const char *what, pl_err why)
{
    PL_REQUIRE(pl_err_code(why) != PL_E_NO_MEMORY, NO_MEMORY);
    struct pl_health_entry *e;
    PL_TRY(pl_entry_new(&e, h, name));
    *out = e;
    e->damaged = true;
    e->key.warning = pl_err_code(why) == PL_E_RECORD_ALTERED
                         ? "its record is unreadable"
                         : pl_health_text(h, "its %s is unreadable: %s [%s]", what,
                                          pl_error_text(why), pl_error_name(why));
    return PL_OK;
}

static pl_err read_named(struct pl_descriptor *out, struct pl_span text, const char *name)
{
    PL_TRY(pl_descriptor_read(out, NULL, text));
    PL_REQUIRE(strcmp(out->m.name, name) == 0, ANCHOR_KEY);
    return PL_OK;
}

static pl_err take_tracked(struct pl_health_entry **out, struct pl_sources *s,
                           const struct pl_named *named, struct pl_span text)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    struct pl_tracked t;
    const pl_err e = pl_tracked_parse(&t, text) ? pl_descriptor_read(&d, NULL, t.descriptor)
                                                : PL_FAIL(DESCRIPTOR_FORM);
    PL_TRY(e == PL_OK ? pl_entry_of(out, s->report, &d)
                      : damaged(out, s->report, named->name, "descriptor", e));
    if (e == PL_OK) {
        (*out)->key.name = (*out)->label =
            pl_health_text(s->report, "%.*s", (int)t.label.n, (const char *)t.label.p);
        (*out)->history = t.history;
        if (d.m.has_origin)
            memcpy((*out)->history.origin, d.m.origin, sizeof(d.m.origin));
        (*out)->has_lost_name = pl_tracked_has_lost_name(t.label, &d);
        if ((*out)->has_lost_name)
            (*out)->key.name = pl_health_text(s->report, "%s%s", PL_KEY_SHOWN(d.m.name),
                                              (*out)->label + strlen(d.m.name));
        (*out)->is_followed = pl_tracked_is_followed(&t, &d);
        (*out)->is_abandoned_key = pl_tracked_is_abandoned_key(&t);
        (*out)->key.descriptor = pl_bytes_of(pl_health_keep(s->report, t.descriptor));
    }
    (*out)->key.outside = true;
    return PL_OK;
}

/* ---- The folder ------------------------------------------------------------------------------ */

/* A lost key's vaults may all have left too, but its id still derives from the folder's instance.
 */
static bool is_foreign(const struct pl_health *h, const struct pl_descriptor *d)
{
    const struct pl_hsm *hsm = h->hsm;
    if (!hsm->anchor || !hsm->anchor->has_instance)
        return false;
    for (size_t i = 0; i < d->m.vaults.n; i++) {
        struct pl_replica at = {0};
        (void)pl_hsm_locate(&at, h->hsm, d, i);
        if (pl_place_find(hsm->place, hsm->places, at.place.vault_id))
            return false;
    }
    return pl_err_code(pl_anchor_key(h->crypto, hsm->anchor, d->m.name, d->m.key_id)) ==
           PL_E_ANCHOR_KEY;
}

static pl_err note_foreign(struct pl_health *h, const char *name)
{
    struct pl_health_entry *e;
    PL_TRY(pl_entry_new(&e, h, name));
    e->next = h->foreign;
    h->foreign = e;
    return PL_OK;
}

void pl_health_foreign(struct pl_health *h)
{
    for (const struct pl_health_entry *e = h->foreign; e; e = e->next)
        pl_health_note(
            h, e->key.name,
            "its descriptor in keys/ belongs to another team or owner, and is ignored; move the "
            "file to their folder");
}

pl_err pl_entry_from_file(struct pl_health_entry **out, struct pl_health *h, const char *name,
                          struct pl_sources *s)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    struct pl_wanted w PL_CLEANUP(pl_wanted_free) = {0};
    char path[PL_HSM_PATH_SIZE];
    struct stat file;
    *out = NULL;
    PL_TRY(pl_store_path(path, h->hsm->folder, name, PL_STORE_KEY));
    pl_err e = pl_file_read(&text, path, PL_DESCRIPTOR_MAX);
    if (pl_err_code(e) == PL_E_FILE_MISSING && lstat(path, &file) != 0)
        return PL_OK;
    if (e == PL_OK)
        e = read_named(&d, pl_wr_span(&text), name);
    if (e != PL_OK)
        return damaged(out, h, name, "descriptor", e);
    if (is_foreign(h, &d))
        return note_foreign(h, name);
    PL_TRY(pl_entry_of(out, h, &d));
    pl_health_read_wanted(&w, h, *out, &d, path);
    if (s) {
        struct pl_named *named = pl_sources_find(s, name);
        named->needs_spares |= pl_store_has(path, PL_STORE_HAND_OVER);
        mention_holders(s, named, &d);
        mention_wanted(s, named, &d, &w.m);
    }
    return PL_OK;
}

/* A folder has descriptors of KV values only while a command works on them. */
static pl_err take_file(void *arg, const struct pl_store_entry *file)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    struct pl_sources *s = arg;
    struct pl_named *named;
    const bool is_item = file->kind == PL_STORE_KEY || file->kind == PL_STORE_TRACKED;
    if (is_item ? pl_kv_name_kind(pl_span_str(file->name)) != PL_KV_OTHER
                : !is_former_or_unfinished(file->kind))
        return PL_OK;
    PL_TRY(pl_sources_find_or_add(&named, s, file->name));
    if (file->kind == PL_STORE_KEY && named->has_same_file)
        return PL_OK;
    if (file->kind == PL_STORE_KEY)
        return pl_entry_from_file(&named->local, s->report, file->name, s);
    if (pl_file_read(&text, file->path, PL_DESCRIPTOR_MAX) != PL_OK)
        text.n = 0;
    if (is_item)
        return take_tracked(&named->local, s, named, pl_wr_span(&text));
    mention_text(s, named, pl_wr_span(&text));
    return PL_OK;
}

/* ---- The records ----------------------------------------------------------------------------- */

/* A running split may still become the name's key, and would then need a vault that is leaving. */
static bool needs_leaving_vault(const struct pl_sources *s, const struct pl_bundle *b,
                                const struct pl_descriptor *split)
{
    const struct pl_hsm *hsm = s->report->hsm;
    size_t staying = 0;
    for (size_t i = 0; i < split->m.vaults.n; i++)
        staying += pl_place_find(hsm->place, hsm->places, split->m.vaults.v[i].vault_id) != NULL;
    return staying < split->m.k && pl_lease_runs(&b->lease, time(NULL));
}

static void note_unfinished_splits(const struct pl_sources *s, struct pl_named *named,
                                   const struct pl_bundle *b)
{
    named->is_splitting = false;
    for (size_t i = 0; !pl_bundle_has_key(b) && i < b->n; i++) {
        struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
        if (!pl_bundled_split(&d, &b->file[i], named->name))
            continue;
        named->is_splitting = true;
        named->needs_spares |= needs_leaving_vault(s, b, &d);
    }
}

static void mention_bundle(struct pl_sources *s, struct pl_named *named, const struct pl_bundle *b)
{
    for (const struct pl_bundled *f = b->file; f < b->file + b->n; f++)
        if (is_former_or_unfinished(pl_store_kind_of(f->suffix)))
            mention_text(s, named, pl_wr_span(&f->bytes));
}

/* The member who made a record is the one who can reshare its secret. */
static void set_maker(struct pl_health_entry *e, struct pl_sources *s, const struct pl_value *v)
{
    const struct pl_roster_member *maker = pl_register_member(&s->reader->reg, v->maker);
    e->key.maker = maker ? pl_health_text(s->report, "%s", maker->name) : "";
    if (pl_maker_is_application(v->maker))
        e->key.maker = PL_MAKER_APPLICATION;
    memcpy(e->maker, v->maker, sizeof(e->maker));
    e->by_admin = maker && maker->role == PL_API_ROLE_ADMIN;
}

/* Whether the folder's files would add nothing to what this record of a typed key says. */
static bool has_same_file(const struct pl_sources *s, const struct pl_named *named,
                          const struct pl_bundle *b, const struct pl_descriptor *d)
{
    const struct pl_wr *all = &s->report->unchanged;
    const struct pl_unchanged *files = NULL;
    if (all->n)
        files = bsearch(named->name, all->p, all->n / sizeof(*files), sizeof(*files), by_name);
    return files && memcmp(files->descriptor, named->sha256, sizeof(named->sha256)) == 0 &&
           !s->reader->reg.by.awaiting && !pl_bundle_file(b, PL_STORE_HAND_OVER) &&
           !is_foreign(s->report, d);
}

/* An abridged descriptor lacks the statements from which an entry takes these times. */
static void take_times(struct pl_health_entry *e, const struct pl_abridged *rest)
{
    e->created_s = rest->created_s;
    PL_EACH_HOLDER(c, e)
        c->got_key_s = rest->got_key_s[c - e->copy];
}

static pl_err take_key(struct pl_sources *s, struct pl_named *named, const struct pl_value *v,
                       struct pl_bundle *b)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    struct pl_bundled_wanted w PL_CLEANUP(pl_bundled_wanted_free) = {0};
    struct pl_bundled_wanted claimed PL_CLEANUP(pl_bundled_wanted_free) = {0};
    struct pl_health *h = s->report;
    const struct pl_bundled *key = pl_bundle_file(b, PL_STORE_KEY);
    struct pl_abridged rest;
    const pl_err e = v->abridged ? pl_abridged_read(&d, &rest, named->name, pl_wr_span(&key->bytes))
                                 : read_named(&d, pl_wr_span(&key->bytes), named->name);
    if (e != PL_OK)
        return damaged(&named->recorded, h, named->name, "record", e);
    PL_TRY(pl_entry_of(&named->recorded, h, &d));
    struct pl_health_entry *entry = named->recorded;
    const uint8_t *sha256 = v->abridged ? rest.sha256 : key->sha256;
    if (v->abridged)
        take_times(entry, &rest);
    if (!s->rereading) {
        memcpy(named->sha256, sha256, sizeof(named->sha256));
        named->writes = b->version;
        named->has_same_file = v->abridged && has_same_file(s, named, b, &d);
    }
    entry->changing =
        s->is_live && (pl_lease_runs(&b->lease, time(NULL)) || named->writes != b->version);
    entry->fresh = memcmp(named->sha256, sha256, sizeof(named->sha256)) != 0;
    mention_holders(s, named, &d);
    if (pl_bundle_wanted(&claimed, b))
        mention_wanted(s, named, &d, &claimed.m);
    if (pl_bundle_file(b, PL_STORE_NEXT))
        pl_health_note_transfer(h, entry);
    if (!v->vouched && !pl_register_is_maker(&s->reader->reg.by, v->maker))
        PL_TRY(pl_bundle_distrust(b, h->crypto, NULL));
    if (pl_bundle_wanted(&w, b) && memcmp(w.m.id, pl_wanted_id(&d), sizeof(w.m.id)) == 0)
        pl_health_take_wanted(h, entry, &w.m, true);
    return PL_OK;
}

/* Keeps one value of each run under the same version of a key, or all of them for a loss report.
 * What remains borrows nothing from the record. */
static void condense(struct pl_sources *s, struct pl_kv_slots *slots)
{
    size_t n = 0;
    PL_EACH_SLOT(slot, slots) {
        struct pl_kv_slot *last = n ? &slots->at[n - 1] : NULL;
        if (!slot->version)
            continue;
        if (!pl_span_eq(slot->key, s->key))
            s->key = pl_span_str(
                pl_health_text(s->report, "%.*s", (int)slot->key.n, (const char *)slot->key.p));
        slot->key = s->key;
        slot->box = (struct pl_span){0};
        if (!last || last->key.p != slot->key.p || last->sealed.parts || slot->sealed.parts ||
            last->key_version != slot->key_version || s->reader->reg.by.awaiting)
            slots->at[n++] = *slot;
    }
    slots->n = n;
}

static pl_err digest_values(uint8_t out[static PL_SHA256_BYTES], struct pl_crypto *c,
                            const struct pl_kv_slots *slots)
{
    memset(out, 0, PL_SHA256_BYTES);
    PL_EACH_SLOT(slot, slots) {
        const struct pl_span parts[] = {pl_span(out, PL_SHA256_BYTES), PL_ARR(slot->sealed.id)};
        PL_TRY(slot->version ? pl_sha256(c, out, parts, 2) : PL_OK);
    }
    return PL_OK;
}

static void note_unlocked(struct pl_sources *s)
{
    const char *path = s->reader->path;
    if (s->report->unlocked_mount || !pl_guarded_takes_locks(&s->reader->reg))
        return;
    PL_EACH_SLOT(slot, &s->reader->slots)
        if (slot->version && !slot->lock.n && !s->report->unlocked_mount)
            s->report->unlocked_mount =
                pl_health_text(s->report, "%.*s/", (int)strcspn(path, "/"), path);
}

static pl_err take_path(struct pl_sources *s, struct pl_named *named, const struct pl_value *v)
{
    const struct pl_kv_slots *slots = &s->reader->slots;
    const pl_err e = pl_kv_entry_parse(s->reader, v);
    if (e != PL_OK)
        return damaged(&named->recorded, s->report, named->name, "record", e);
    named->version = 0;
    PL_EACH_SLOT(slot, slots)
        named->version = slot->version > named->version ? slot->version : named->version;
    PL_TRY(digest_values(named->values, s->report->crypto, slots));
    if (named->guarded) {
        note_unlocked(s);
        condense(s, &s->reader->slots);
    }
    named->added_s = s->reader->added_s;
    named->created_us = pl_kv_created_us(s->reader);
    named->path = pl_health_copy(s->report, pl_health_make_text(s->reader->path),
                                 strlen(s->reader->path) + 1);
    named->sets = pl_health_keep(s->report, v->sets);
    named->slots.at = pl_health_copy(s->report, slots->at, slots->n * sizeof(*slots->at));
    named->slots.n = slots->n;
    if (!s->rereading)
        named->settled = named->slots;
    PL_REQUIRE(!s->report->no_memory, NO_MEMORY);
    return PL_OK;
}

pl_err pl_sources_take(struct pl_sources *s, const struct pl_value *v)
{
    struct pl_bundle b PL_CLEANUP(pl_bundle_free) = {0};
    struct pl_tracked tracked;
    struct pl_named *named;
    PL_TRY(pl_sources_find_or_add(&named, s, v->name));
    if (named->guarded && !*v->policy) /* a vault has missed the conversion */
        return PL_OK;
    if (named->has_same_file && s->rereading)
        PL_TRY(pl_entry_from_file(&named->local, s->report, named->name, s));
    named->has_same_file = false;
    named->guarded = *v->policy != '\0';
    named->recorded = NULL;
    named->path = NULL;
    named->is_leased = false;
    named->removed = v->removed;
    if (v->removed)
        pl_deletions_take(s->report, v->name, NULL);
    pl_owners_take_record(s->report, v);
    if (pl_requests_take(s->report, v) || pl_builds_take(s->report, v) || v->removed)
        return PL_OK;
    if (pl_kv_name_kind(pl_span_str(v->name)) == PL_KV_ENTRY)
        return take_path(s, named, v);
    if (pl_tracked_parse(&tracked, v->payload)) {
        PL_TRY(take_tracked(&named->recorded, s, named, v->payload));
        PL_ASSERT(named->recorded);
        named->recorded->fresh = s->rereading && tracked.history.stage == PL_SPLIT_IN_USE;
        return PL_OK;
    }
    PL_TRY(pl_bundle_parse(&b, s->report->crypto, v->payload));
    if (!b.version && !b.n)
        return damaged(&named->recorded, s->report, v->name, "record", PL_FAIL(RECORD_ALTERED));
    named->is_leased = pl_lease_runs(&b.lease, time(NULL));
    mention_bundle(s, named, &b);
    note_unfinished_splits(s, named, &b);
    pl_deletions_take(s->report, v->name, &b);
    return pl_bundle_file(&b, PL_STORE_KEY) ? take_key(s, named, v, &b) : PL_OK;
}

static void on_newer(void *arg, const struct pl_value *v)
{
    struct pl_sources *s = arg;
    const pl_err e = s->failure ? s->failure : pl_sources_take(s, v);
    s->failure = e == PL_OK ? NULL : e;
    pl_aftermath_take(s->report, &s->reader->reg, v);
    const struct pl_named *named = pl_sources_find(s, v->name);
    if (named && named->recorded)
        set_maker(named->recorded, s, v);
}

static void on_newer_guarded(void *arg, const struct pl_value *v)
{
    if (pl_kv_name_kind(pl_span_str(v->name)) == PL_KV_ENTRY)
        on_newer(arg, v);
}

static void on_different_guarded(void *arg, const struct pl_listed *listed,
                                 const struct pl_value *v)
{
    struct pl_sources *s = arg;
    pl_kv_needs_note(&s->kv_needs, s->reader, listed, v);
}

/* A pull has left an administrator this file. */
static const char *rival_text(const struct pl_sources *s, const struct pl_value *v)
{
    uint8_t digest[PL_SHA256_BYTES] = {0};
    char id[2 * PL_STORE_ID_BYTES + 1];
    s->report->no_memory |= pl_sha256_one(s->report->crypto, digest,
                                          pl_payload_file(v->payload, PL_STORE_KEY)) != PL_OK;
    pl_hex(id, pl_span(digest, PL_STORE_ID_BYTES));
    return pl_health_text(s->report, "%s (%s.key.kept-%s)",
                          pl_register_name(&s->reader->reg, v->maker), v->name, id);
}

static const char *dispute_text(const struct pl_sources *s, const struct pl_pins *pins)
{
    if (pl_rivals_overlap(pins))
        return pl_health_text(s->report,
                              "%s and %s, which have shares in common; delete neither, and have a "
                              "reader split the secret under another name",
                              pl_register_name(&s->reader->reg, pins->key[0].maker),
                              pl_register_name(&s->reader->reg, pins->key[1].maker));
    return pl_health_text(s->report,
                          "%s and %s; the quorum deletes the wrong one with `pleiad key delete "
                          "--key FILE`, from an administrator's keys/",
                          rival_text(s, &pins->key[0]), rival_text(s, &pins->key[1]));
}

/* The item of a contested name is the pinned key. */
static pl_err take_pins(struct pl_sources *s, const char *name)
{
    struct pl_cell cell PL_CLEANUP(pl_cell_free) = pl_cell_named(name);
    const struct pl_pins *pins = &cell.pins;
    if (pl_register_read(&s->reader->reg, &cell) != PL_OK)
        return PL_OK;
    struct pl_named *named = pl_sources_find(s, name);
    if (named) {
        named->occupied = (cell.holders | cell.lacking) & ~pins->vacant;
        named->forged = pins->forged;
        named->lifted = pins->lifted;
        const struct pl_roster_member *who = pl_register_member(&s->reader->reg, pins->key->maker);
        named->pinner = who ? pl_health_text(s->report, "%s", who->name) : NULL;
    }
    if (pins->state < PL_PINS_CONTESTED)
        return PL_OK;
    on_newer(s, pins->key);
    PL_TRY(s->failure ? s->failure : PL_OK);
    struct pl_health_entry *e = pl_sources_find(s, name)->recorded;
    if (!e)
        return PL_OK;
    e->fresh = false;
    e->pins = pins->state;
    e->contest =
        pins->state == PL_PINS_DISPUTED
            ? dispute_text(s, pins)
            : pl_health_text(s->report, "%s", pl_register_name(&s->reader->reg, pins->writer));
    return PL_OK;
}

static pl_err take_doubted(struct pl_sources *s)
{
    for (size_t i = 0; s->listing.vaults && i < s->listing.names; i++)
        if (pl_listed_is_doubted(s->listing.name[i]))
            PL_TRY(take_pins(s, s->listing.name[i]->name));
    return PL_OK;
}

static uint64_t vault_of(const struct pl_register *reg, const struct pl_copy_health *c)
{
    for (size_t i = 0; i < reg->n; i++)
        if (memcmp(reg->vault_id[i], c->vault->place.vault_id, PL_ID_BYTES) == 0)
            return UINT64_C(1) << i;
    return 0;
}

static void note_wrong_pin(const struct pl_named *named, const struct pl_copy_health *c,
                           uint64_t vault)
{
    named->recorded->contest = c->vault->place.endpoint;
    named->recorded->repinner = vault & named->lifted ? named->pinner : NULL;
}

/* Whether only holders without the pin say that the key is backed up. Such a holder does not know
 * that the key's record was completed after the backup. */
static bool is_pinned_after_backup(const struct pl_register *reg, const struct pl_health_entry *e,
                                   uint64_t pinned)
{
    uint64_t recoverable = 0, saved = 0;
    if (e->key.verdict == PL_VERDICT_LOST)
        return false;
    PL_EACH_HOLDER(c, e) {
        if (!pl_holder_shows_copy(c) || !c->recoverable)
            continue;
        const uint64_t vault = vault_of(reg, c);
        recoverable |= vault;
        if (c->backed_up)
            saved |= vault;
    }
    return saved && (recoverable & pinned) && !(saved & pinned);
}

void pl_sources_note_unpinned(const struct pl_sources *s, const struct pl_named *named)
{
    const struct pl_listed *listed = pl_listing_find(&s->listing, named->name);
    struct pl_health_entry *e = named->recorded;
    if (!e || !listed || e->key.outside || pl_kv_name_kind(pl_span_str(named->name)) != PL_KV_OTHER)
        return;
    if (named->forged) {
        const uint8_t *id = s->reader->reg.vault_id[__builtin_ctzll(named->forged)];
        const struct pl_health_vault *v = pl_health_vault_of(s->report, id);
        e->forged_pin = v ? v->place.endpoint : "a vault";
    }
    e->pinned = listed->pinned;
    e->restoring = listed->restoring && !e->ended;
    if (listed->restoring)
        return;
    e->key.not_backed_up |= is_pinned_after_backup(&s->reader->reg, e, listed->pinned);
    PL_EACH_HOLDER(c, e) {
        const uint64_t own = vault_of(&s->reader->reg, c);
        const uint64_t vault = own & s->listing.vaults & ~listed->pinned;
        c->pin_unknown = listed->pinned && (own & ~s->listing.vaults);
        if (!pl_holder_is_current(c) || !vault)
            continue;
        e->partly_pinned = listed->pinned != 0; /* a writer can keep a record fresh */
        if (e->fresh)
            continue;
        e->key.unpinned = true;
        if (!e->contest && (vault & named->occupied))
            note_wrong_pin(named, c, vault);
    }
}

static pl_err list(const struct pl_sources *s, struct pl_listing *l)
{
    const bool continues = s->uses_kept && !s->rereading;
    return (continues ? pl_register_list_kept : pl_register_list)(&s->reader->reg, l);
}

/* A listing that reaches no vault leaves listing.vaults empty, which the caller reports. */
static pl_err list_records(struct pl_sources *s)
{
    s->listing.newer = on_newer;
    s->listing.arg = s;
    const pl_err e = list(s, &s->listing);
    PL_TRY(pl_marks_check_instance(&s->reader->reg, s->listing.error, s->listing.vaults));
    s->listing.vaults = e == PL_OK ? s->listing.vaults : 0;
    if (s->only_keys)
        return s->failure ? s->failure : PL_OK;
    s->guarded.guarded = true;
    s->guarded.newer = on_newer_guarded;
    s->guarded.different = on_different_guarded;
    s->guarded.arg = s;
    if (e != PL_OK || list(s, &s->guarded) != PL_OK)
        s->guarded.vaults = 0;
    s->listing.vaults &= s->guarded.vaults;
    return s->failure ? s->failure : PL_OK;
}

pl_err pl_sources_read(struct pl_sources *s)
{
    struct pl_hsm *hsm = s->report->hsm;
    s->mentions = pl_wr_heap(MENTIONS_BYTES);
    s->kv_needs = pl_wr_heap(SIZE_MAX / 2);
    if (pl_register_exists(hsm) && pl_anchor_member(hsm->anchor, hsm->app) &&
        pl_anchor_roster(hsm->anchor)->m.vaults.n) {
        PL_TRY(pl_kv_entry_new(&s->reader, hsm, NULL, ""));
        s->reader->reg.deadline_ms = s->report->deadline_ms;
        PL_TRY(list_records(s));
    }
    PL_TRY(hsm->folder ? pl_store_each(hsm->folder, take_file, s) : PL_OK);
    return pl_wr_end(&s->mentions);
}

pl_err pl_sources_reread(struct pl_sources *s)
{
    const struct pl_listing *l = &s->listing;
    struct pl_records_health *r = &s->report->records;
    if (!s->reader)
        return PL_OK;
    const struct pl_register *reg = &s->reader->reg;
    s->rereading = true;
    PL_TRY(l->vaults ? list_records(s) : PL_OK);
    PL_TRY(take_doubted(s));
    const bool founded = l->mark.ballot.serial != 0;
    const int spare = (int)pl_count_bits(l->vaults) -
                      (int)pl_kind_row(PL_KIND_RECORD)->need(1, (unsigned)reg->n).to_use;
    r->margin = spare;
    r->too_few = spare < 0 || (founded && !pl_sets_covered(reg, l->mark.sets, l->vaults));
    r->lost = founded && !pl_sets_covered(reg, l->mark.sets, UINT64_MAX);
    r->unspread = founded && !pl_sets_are_current(reg, l->mark.sets);
    for (size_t i = 0; i < l->strays; i++)
        if (l->stray[i].altered)
            r->altered = pl_health_vault_of(s->report, reg->vault_id[l->stray[i].vault]);
    PL_TRY(s->only_keys ? PL_OK : pl_secrets_check_room(s));
    s->listed_all = !r->too_few && !r->altered;
    return pl_wr_end(&s->mentions);
}
