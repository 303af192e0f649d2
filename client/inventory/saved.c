#include "client/inventory/saved.h"
#include "client/vault_list/team.h"
#include "client/inventory/deletions.h"
#include "client/inventory/sources.h"
#include "client/vault_list/team.h"
#include "vault/map.h"

#include <stdlib.h>
#include <string.h>

enum { TABLE_BYTES = 1 << 30, GAP_BYTES = 64 * 1024 };

struct copy {
    struct pl_api_backup_copy m;
    size_t vault;
    bool left_out, deleted;
};

/* A judgement changes its report, so each one builds a new report from this. */
struct pl_saved {
    struct pl_hsm *hsm;
    struct pl_kv_entry *reader; /* it has the register */
    struct pl_listing listing, guarded;
    struct pl_map values; /* the digest of a kind and a name -> struct pl_value *, the newest */
    struct pl_map copies; /* the digest of a vault and a holding -> struct copy */
    struct pl_map gaps;   /* see is_lasting() -> uint64_t, the first judgement that found it */
    uint64_t judgements;
    pl_err failure; /* within a listing's callback */
};

/* ---- Collecting ------------------------------------------------------------------------------ */

/* The copy omits the padding and the ciphertext, which are most of a record. */
static pl_err keep_value(struct pl_saved *s, const struct pl_value *v)
{
    const uint8_t guarded = *v->policy != '\0';
    const struct pl_span named[] = {pl_span(&guarded, 1), pl_span_str(v->name)};
    uint8_t key[PL_MAP_KEY_BYTES];
    PL_TRY(pl_sha256(s->reader->reg.crypto, key, named, 2));
    PL_TRY(pl_map_reserve(&s->values, key, 0));
    struct pl_value *copy = malloc(sizeof(*copy) + v->sets.n + v->payload.n);
    PL_REQUIRE(copy, NO_MEMORY);
    struct pl_wr bytes = pl_wr_fixed((uint8_t *)(copy + 1), v->sets.n + v->payload.n);
    pl_wr_bytes(&bytes, v->sets);
    pl_wr_bytes(&bytes, v->payload);
    *copy = *v;
    copy->plain = (struct pl_wr){0};
    copy->body = copy->history = copy->passes = (struct pl_span){0};
    copy->sets = pl_span(bytes.p, v->sets.n);
    copy->payload = pl_span(bytes.p + v->sets.n, v->payload.n);
    struct pl_value **kept = (struct pl_value **)pl_map_put(&s->values, key);
    free(*kept);
    *kept = copy;
    return PL_OK;
}

static void on_newer(void *arg, const struct pl_value *v)
{
    struct pl_saved *s = arg;
    if (s->failure == PL_OK)
        s->failure = keep_value(s, v);
}

pl_err pl_saved_new(struct pl_saved **out, struct pl_hsm *hsm, const struct pl_roster *roster)
{
    uint64_t seed[2];
    struct pl_saved *s = *out = calloc(1, sizeof(*s));
    PL_REQUIRE(s, NO_MEMORY);
    PL_TRY(pl_entropy(seed, sizeof(seed)));
    s->hsm = hsm;
    s->failure = PL_OK;
    s->listing = s->guarded = (struct pl_listing){.newer = on_newer, .arg = s};
    s->guarded.guarded = true;
    pl_map_init(&s->values, sizeof(struct pl_value *), seed);
    pl_map_init(&s->copies, sizeof(struct copy), seed);
    pl_map_init(&s->gaps, sizeof(uint64_t), seed);
    PL_TRY(pl_kv_entry_new(&s->reader, hsm, NULL, ""));
    PL_REQUIRE(pl_anchor_roster(s->reader->reg.anchor)->m.serial == roster->m.serial,
               RECORD_ROSTER);
    return PL_OK;
}

void pl_saved_free(struct pl_saved *s)
{
    const uint8_t *key;
    void *value;
    if (!s)
        return;
    for (size_t part = 0; part < PL_MAP_PARTS; part++)
        for (size_t at = 0; pl_map_next(&s->values, part, &at, &key, &value);)
            free(*(struct pl_value **)value);
    pl_map_free(&s->values);
    pl_map_free(&s->copies);
    pl_map_free(&s->gaps);
    pl_listing_free(&s->listing);
    pl_listing_free(&s->guarded);
    pl_kv_entry_free(s->reader);
    free(s);
}

static pl_err keep_copy(struct pl_saved *s, const struct copy *c)
{
    const struct pl_span named[] = {pl_span(&c->vault, sizeof(c->vault)), PL_ARR(c->m.digest)};
    uint8_t key[PL_MAP_KEY_BYTES];
    PL_TRY(pl_sha256(s->reader->reg.crypto, key, named, 2));
    PL_TRY(pl_map_reserve(&s->copies, key, 0));
    *(struct copy *)pl_map_put(&s->copies, key) = *c;
    return PL_OK;
}

pl_err pl_saved_add(struct pl_saved *s, size_t vault, struct pl_span contents,
                    struct pl_span left_out)
{
    struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_backup_contents m;
    PL_REQUIRE(pl_parse(&memory, PL_API_backup_contents, &m, contents) == PL_OK &&
                   left_out.n % PL_SHA256_BYTES == 0,
               VAULT_ANSWER);
    for (size_t i = 0; i < m.records.n; i++) {
        const struct pl_api_record_slot *slot = &m.records.v[i];
        PL_TRY(pl_listing_add(slot->guarded ? &s->guarded : &s->listing, &s->reader->reg, vault,
                              slot));
    }
    for (size_t i = 0; i < m.copies.n; i++)
        PL_TRY(keep_copy(s, &(struct copy){.m = m.copies.v[i], .vault = vault}));
    for (size_t at = 0; at < left_out.n; at += PL_SHA256_BYTES) {
        struct copy c = {.vault = vault, .left_out = true};
        memcpy(c.m.digest, left_out.p + at, sizeof(c.m.digest));
        PL_TRY(keep_copy(s, &c));
    }
    return s->failure;
}

pl_err pl_saved_add_deleted(struct pl_saved *s, size_t vault, struct pl_span deleted)
{
    PL_REQUIRE(deleted.n % PL_SHA256_BYTES == 0, VAULT_ANSWER);
    for (size_t at = 0; at < deleted.n; at += PL_SHA256_BYTES) {
        struct copy c = {.vault = vault, .deleted = true};
        memcpy(c.m.digest, deleted.p + at, sizeof(c.m.digest));
        PL_TRY(keep_copy(s, &c));
    }
    return PL_OK;
}

/* ---- The report ------------------------------------------------------------------------------ */

static void add_held(struct pl_health *h, const struct copy *c)
{
    struct pl_api_key_item item = {.state = c->m.frozen ? "frozen" : "active",
                                   .has_version = c->m.has_version,
                                   .version = c->m.version,
                                   .min_version = c->m.min_version,
                                   .member = c->m.member,
                                   .generation = c->m.generation,
                                   .voted = c->m.voted};
    struct pl_held held = {.live = true, .recoverable = !c->left_out};
    memcpy(item.membership, c->m.membership, sizeof(item.membership));
    memcpy(held.digest, c->m.digest, sizeof(held.digest));
    if (c->deleted) {
        item.state = "deleted";
        held.live = held.recoverable = false;
    }
    held.item = c->m.has_frozen || c->deleted ? pl_health_copy(h, &item, sizeof(item)) : NULL;
    pl_wr_bytes(&h->vault[c->vault]->held, pl_span(&held, sizeof(held)));
}

static pl_err add_vaults(struct pl_health *h, const struct pl_saved *s, uint64_t saved)
{
    const struct pl_register *reg = &s->reader->reg;
    const uint8_t *key;
    void *value;
    for (size_t i = 0; i < reg->n; i++) {
        struct pl_place place = {0};
        struct pl_health_vault *v;
        memcpy(place.vault_id, reg->vault_id[i], PL_ID_BYTES);
        PL_TRY(pl_health_vault(&v, h, &place));
        v->held = pl_wr_heap(TABLE_BYTES);
        v->shown.listed = saved >> i & 1;
        v->error = v->shown.listed ? PL_OK : PL_FAIL(BACKUP_PARTIAL);
    }
    for (size_t part = 0; part < PL_MAP_PARTS; part++)
        for (size_t at = 0; pl_map_next(&s->copies, part, &at, &key, &value);)
            add_held(h, value);
    for (size_t i = 0; i < reg->n; i++) {
        PL_TRY(pl_wr_end(&h->vault[i]->held));
        pl_holdings_sort(h->vault[i]);
    }
    return PL_OK;
}

static pl_err add_record(struct pl_sources *sources, const struct pl_value *v,
                         const struct pl_saved_order *order)
{
    if (*v->policy && !v->removed)
        order->guarded(order->arg, v);
    if (*v->policy && pl_kv_name_kind(pl_span_str(v->name)) != PL_KV_ENTRY)
        return PL_OK;
    return pl_sources_take(sources, v);
}

static pl_err add_records(struct pl_sources *sources, const struct pl_saved *s,
                          const struct pl_saved_order *order)
{
    const uint8_t *key;
    void *value;
    /* A removed part of a large value restores nothing. */
    for (size_t i = 0; i < s->guarded.names; i++)
        if (s->guarded.name[i]->removed)
            s->guarded.name[i]->holders = 0;
    for (size_t part = 0; part < PL_MAP_PARTS; part++)
        for (size_t at = 0; pl_map_next(&s->values, part, &at, &key, &value);)
            PL_TRY(add_record(sources, *(struct pl_value **)value, order));
    return PL_OK;
}

/* ---- Judging --------------------------------------------------------------------------------- */

/* Numbers of the copies of one part that the backup has or leaves out. */
struct counts {
    unsigned held, recoverable, unvoted, active;
};

static struct counts count(const struct pl_health_entry *e)
{
    struct counts n = {0};
    PL_EACH_HOLDER(c, e) {
        if (!pl_holder_shows_copy(c))
            continue;
        n.held++;
        n.recoverable += c->recoverable;
        n.unvoted += !c->is->share.voted;
        n.active += c->is->state == PL_COPY_ACTIVE;
    }
    return n;
}

/* Whether an earlier judgement found the same value with the same copies. */
static pl_err is_lasting(bool *out, struct pl_saved *s, const struct pl_named *named,
                         const struct pl_health_entry *e)
{
    struct pl_wr gap PL_CLEANUP(pl_wr_free) = pl_wr_heap(GAP_BYTES);
    uint8_t key[PL_MAP_KEY_BYTES];
    pl_wr_vec(&gap, pl_span_str(named->name));
    PL_EACH_SLOT(slot, &named->slots)
        if (slot->version && slot->version == e->value_version)
            pl_wr_bytes(&gap, PL_ARR(slot->sealed.id));
    PL_EACH_HOLDER(c, e) {
        pl_wr_bytes(&gap, PL_ARR(c->holder.handle));
        pl_wr_bytes(&gap, PL_ARR(c->is->share.membership));
        pl_wr_u8(&gap, (uint8_t)(pl_holder_is_absent(c) ? PL_COPY_ABSENT : c->is->state));
        pl_wr_u8(&gap, c->is->share.voted);
    }
    PL_TRY(pl_wr_end(&gap));
    PL_TRY(pl_sha256_one(s->reader->reg.crypto, key, pl_wr_span(&gap)));
    PL_TRY(pl_map_reserve(&s->gaps, key, 0));
    uint64_t *first = pl_map_put(&s->gaps, key);
    *first = *first ? *first : s->judgements;
    *out = *first < s->judgements;
    return PL_OK;
}

static enum pl_backup_lack lack_of(const struct pl_health *h, const struct pl_health_entry *e,
                                   struct counts n)
{
    if (e->damaged || e->key.verdict == PL_VERDICT_LOST)
        return PL_LACK_LOST;
    if (n.recoverable < n.held && n.recoverable < e->need.to_survive)
        return PL_LACK_UNRECOVERABLE;
    if (pl_inventory_judge(h, &e->key, NULL, 0, true).verdict == PL_VERDICT_LOST)
        return PL_LACK_VAULTS;
    return n.unvoted < e->need.to_survive ? PL_LACK_RESHARING : PL_LACK_NONE;
}

static pl_err judge_part(enum pl_backup_lack *out, struct pl_saved *s, const struct pl_health *h,
                         const struct pl_named *named, const struct pl_health_entry *e,
                         const struct pl_saved_order *order)
{
    const struct counts n = count(e);
    bool lasting;
    *out = lack_of(h, e, n);
    /* A reshare or a move freezes the former copies, which an outdated record still names. */
    const bool outdated = n.active < e->need.to_survive && !pl_is_narrowing(e->plan.state);
    if (*out == PL_LACK_UNRECOVERABLE || (*out == PL_LACK_NONE && !outdated))
        return PL_OK;
    PL_TRY(is_lasting(&lasting, s, named, e));
    if (!lasting || (*out == PL_LACK_RESHARING && order->awaits_reshares))
        *out = PL_LACK_CHANGING;
    return PL_OK;
}

static uint32_t oldest_usable(const struct pl_health_entry *e)
{
    uint64_t oldest = 0;
    PL_EACH_HOLDER(c, e)
        oldest = c->is->min_version > oldest ? c->is->min_version : oldest;
    return (uint32_t)oldest;
}

static void report_key(const struct pl_health_entry *e, uint32_t version,
                       const struct pl_saved_order *order)
{
    struct pl_saved_material m = {
        .name = e->key.name, .oldest = oldest_usable(e), .newest = version};
    memcpy(m.subject, e->lineage.id, sizeof(m.subject));
    order->material(order->arg, &m);
}

/* A KV secret's parts that the backup cannot restore. */
struct gaps {
    uint32_t parts;
    uint32_t last; /* the highest version among them; UINT32_MAX if that is not known */
};

pl_err pl_saved_secret_subject(uint8_t out[static 16], struct pl_crypto *c, const char *path,
                               uint64_t created_us)
{
    uint8_t digest[PL_SHA256_BYTES], created[8];
    struct pl_wr w = pl_wr_fixed(created, sizeof(created));
    pl_wr_be64(&w, created_us);
    PL_TRY(pl_sha256(c, digest, (struct pl_span[]){PL_ARR(created), pl_span_str(path)}, 2));
    memcpy(out, digest, 16);
    return PL_OK;
}

/* A secret with gaps differs from the same one without them. If its newest value is among them, it
 * takes the place of no earlier state. */
static pl_err report_secret(struct pl_crypto *c, const struct pl_named *path, struct gaps gaps,
                            const struct pl_saved_order *order)
{
    struct pl_saved_material m = {.name = path->path};
    uint8_t digest[PL_SHA256_BYTES], counted[4];
    struct pl_wr w = pl_wr_fixed(counted, sizeof(counted));
    PL_EACH_SLOT(slot, &path->slots)
        m.newest = slot->version > gaps.last ? path->version : m.newest;
    pl_wr_be32(&w, gaps.parts);
    PL_TRY(pl_sha256(c, digest, (struct pl_span[]){PL_ARR(path->values), PL_ARR(counted)}, 2));
    memcpy(m.values, digest, sizeof(m.values));
    PL_TRY(pl_saved_secret_subject(m.subject, c, path->path, path->created_us));
    order->material(order->arg, &m);
    return PL_OK;
}

static void note_gap(struct gaps *gaps, const struct pl_health_entry *part)
{
    const uint32_t version = part->value_version ? part->value_version : UINT32_MAX;
    gaps->parts++;
    gaps->last = version > gaps->last ? version : gaps->last;
}

/* These are the copies of untracked descriptors and of data owners' keys. */
static void report_unrecorded(const struct pl_health *h, const struct pl_saved_order *order)
{
    for (size_t i = 0; i < h->vaults; i++)
        PL_EACH_HELD(c, h->vault[i]) {
            struct pl_saved_material m = {.name = "",
                                          .oldest = c->item ? (uint32_t)c->item->min_version : 0,
                                          .newest = c->item ? (uint32_t)c->item->version : 0};
            memcpy(m.subject, c->digest, sizeof(m.subject));
            if (!c->explained && c->recoverable && (order->vaults >> i & 1))
                order->material(order->arg, &m);
        }
}

static pl_err judge_item(struct pl_saved *s, const struct pl_sources *sources,
                         const struct pl_health_entry *e, const struct pl_saved_order *order)
{
    const struct pl_named *named = pl_sources_find(sources, e->source);
    struct pl_backup_item item = {.name = e->key.name,
                                  .record = e->source,
                                  .item_class = e->key.item_class,
                                  .is_path = e->key.is_path,
                                  .version =
                                      e->key.is_path ? named->version : pl_entry_reach(e).held};
    if (!e->key.is_path && (e->ended || e->superseded))
        return PL_OK;
    struct gaps gaps = {0};
    bool restores = false;
    PL_EACH_PART(part, e) {
        enum pl_backup_lack lack;
        if (part->kind == PL_KIND_RECORD) /* the backup has it, or the item would be unknown */
            continue;
        PL_TRY(judge_part(&lack, s, sources->report, named, part, order));
        item.lack = lack > item.lack ? lack : item.lack;
        restores |= !lack;
        if (lack)
            note_gap(&gaps, part);
    }
    order->each(order->arg, &item);
    if (restores && !e->key.is_path)
        report_key(e, item.version, order);
    return restores && e->key.is_path ? report_secret(sources->report->crypto, named, gaps, order)
                                      : PL_OK;
}

/* A key that was created and deleted between two backups is in no other. The entry differs from the
 * live key's, so the last backup with that stays too. */
static void report_deleted(void *order, const struct pl_health_entry *e)
{
    const struct pl_saved_order *o = order;
    struct pl_saved_material m = {.name = e->key.name, .values = PL_SAVED_DELETED};
    memcpy(m.subject, e->lineage.id, sizeof(m.subject));
    o->material(o->arg, &m);
}

static void free_borrowing(struct pl_sources *s)
{
    s->listing = s->guarded = (struct pl_listing){0};
    s->reader = NULL;
    pl_sources_free(s);
}

pl_err pl_saved_judge(struct pl_saved *s, const struct pl_saved_order *order)
{
    struct pl_health *h PL_CLEANUP(pl_health_cleanup) = NULL;
    PL_TRY(pl_health_new(&h, s->hsm, 0));
    struct pl_sources sources PL_CLEANUP(free_borrowing) = {.report = h,
                                                            .reader = s->reader,
                                                            .listing = s->listing,
                                                            .guarded = s->guarded,
                                                            .listed_all = true,
                                                            .mentions = pl_wr_heap(TABLE_BYTES)};
    sources.listing.vaults = order->vaults;
    s->judgements++;
    PL_TRY(add_vaults(h, s, order->vaults));
    PL_TRY(add_records(&sources, s, order));
    PL_TRY(pl_sources_add_items(&sources));
    PL_REQUIRE(!h->no_memory, NO_MEMORY);
    for (size_t i = 0; i < h->entries; i++)
        PL_TRY(judge_item(s, &sources, h->entry[i], order));
    report_unrecorded(h, order);
    struct pl_saved_order own = *order;
    pl_deletions_each_restorable(h, report_deleted, &own);
    return PL_OK;
}
