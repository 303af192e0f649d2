/* All names at once. keys/.records/.cursors has, for each vault, its id and a u64 from which its
 * list goes on. */
#include "client/records/register/parallel.h"
#include "client/hsm/attempts.h"
#include "client/records/kinds/tracked.h"
#include "client/records/sync/internal.h"
#include "client/store/kv_names.h"
#include "client/vault_list/team.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { CURSORS_BYTES = PL_VAULTS_MAX * (PL_ID_BYTES + 8), PATIENCE_MS = 200, AGREED_MAX = 256 };

struct pass {
    struct pl_hsm *hsm;
    struct pl_sync_order *order;
    struct pl_register reg;
    struct pl_cache cache;
    struct pl_listing listing;
    struct pl_store_list names; /* of the keys that the folder had at the start */
    struct pl_store_index formers;
    struct pl_cell *agreed; /* values from the listing that the folder is about to take */
    size_t agreed_n;
    struct pl_wr due;          /* pointers to the names that need a pull */
    struct pl_parallel work;   /* it counts the pinned names */
    atomic_bool skipped;       /* a record is left for the next time */
    struct pl_failure failure; /* the first */
};

static void pass_free(struct pass **s)
{
    if (!*s)
        return;
    free((*s)->agreed);
    pl_wr_free(&(*s)->due);
    pl_store_list_free(&(*s)->names);
    pl_store_index_free(&(*s)->formers);
    pl_listing_free(&(*s)->listing);
    pl_register_close(&(*s)->reg);
    free(*s);
}

static void note_skipped(struct pass *s, pl_err e)
{
    if (e == PL_OK)
        return;
    s->skipped = true;
    if (pl_err_code(e) == PL_E_DESCRIPTOR_BUSY || pl_err_may_pass(e))
        s->order->unfinished = true;
}

static void note(struct pass *s, pl_err e)
{
    note_skipped(s, e);
    if (e != PL_OK && pl_err_code(e) != PL_E_DESCRIPTOR_BUSY && !s->failure.error)
        pl_failure_keep(&s->failure, e);
}

/* ---- Cursors --------------------------------------------------------------------------------- */

static pl_err read_cursors(struct pl_wr *out, struct pass *s)
{
    char path[PL_HSM_PATH_SIZE];
    PL_TRY(pl_store_cache_path(path, s->cache.folder, PL_CACHE_CURSORS, ""));
    if (pl_file_read(out, path, CURSORS_BYTES) != PL_OK || s->order->fills || s->order->values)
        return PL_OK;
    for (struct pl_rd r = pl_rd(pl_wr_span(out)); pl_rd_left(&r);) {
        const struct pl_span id = pl_rd_bytes(&r, PL_ID_BYTES);
        const uint64_t cursor = pl_rd_be64(&r);
        for (size_t i = 0; i < s->reg.n; i++)
            if (pl_span_eq(id, PL_ARR(s->reg.vault_id[i])) && cursor <= PL_U53_MAX)
                s->listing.cursor[i] = cursor;
    }
    return PL_OK;
}

static pl_err write_cursors(const struct pass *s, struct pl_span before)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(CURSORS_BYTES);
    char path[PL_HSM_PATH_SIZE];
    for (size_t i = 0; i < s->reg.n; i++) {
        pl_wr_bytes(&text, PL_ARR(s->reg.vault_id[i]));
        pl_wr_be64(&text, s->listing.vaults >> i & 1 ? s->listing.cursor[i] : 0);
    }
    PL_TRY(pl_wr_end(&text));
    PL_TRY(pl_store_cache_path(path, s->cache.folder, PL_CACHE_CURSORS, ""));
    if (s->skipped || pl_span_eq(before, pl_wr_span(&text)))
        return PL_OK;
    return pl_hsm_explain(pl_file_write(path, pl_wr_span(&text), 0600, PL_FILE_REPLACE), "%s",
                          path);
}

/* ---- One name -------------------------------------------------------------------------------- */

pl_err pl_sync_note_leftover(void *record, const char *path, bool temporary)
{
    if (!temporary)
        pl_sync_note(record, path);
    return PL_OK;
}

static pl_err open_name(struct pl_sync **out, struct pass *s, const char *name)
{
    char path[PL_HSM_PATH_SIZE];
    PL_TRY(pl_store_path(path, s->cache.folder, name, PL_STORE_KEY));
    PL_TRY(pl_sync_open_in(out, s->hsm, &s->cache, name, PATIENCE_MS));
    (*out)->reg.accept_loss = s->order->accept_loss;
    (*out)->pins_restored = s->order->pins_restored;
    if (s->order->only_listed)
        return PL_OK;
    return pl_store_leftovers(&s->formers, path, pl_sync_note_leftover, *out);
}

struct pl_glance pl_cache_glance(const struct pl_cache *cache, const struct pl_register *reg,
                                 const char *name, const uint8_t *id)
{
    struct pl_sync *r = calloc(1, sizeof(*r));
    if (!r)
        return (struct pl_glance){.unsent = true};
    r->reg = *reg;
    r->cache = *cache;
    (void)snprintf(r->cell.name, sizeof(r->cell.name), "%s", name);
    pl_cached_read(r);
    struct pl_glance g = {.cached = r->cached.exists,
                          .unsent = pl_sync_is_unsent(r),
                          .has_id = id && memcmp(id, r->cached.id, PL_VALUE_ID) == 0};
    const struct pl_bundled *key = pl_bundle_file(&r->cached.bundle, PL_STORE_KEY);
    if (key)
        memcpy(g.descriptor, key->sha256, sizeof(g.descriptor));
    for (size_t i = 0; i < r->cached.bundle.n; i++)
        g.kinds |= UINT32_C(1) << pl_store_kind_of(r->cached.bundle.file[i].suffix);
    pl_bundle_free(&r->cached.bundle);
    pl_wipe(&r->reg, sizeof(r->reg));
    free(r);
    return g;
}

/* There may be very many secrets, and using one needs no file. */
static bool gets_files(const struct pass *s, const char *name)
{
    const enum pl_kv_name kind = pl_kv_name_kind(pl_span_str(name));
    return kind == PL_KV_OTHER || (kind == PL_KV_PART && s->order->values);
}

/* A value from the list is taken only if it is the next that this folder sees. A command may have
 * written a later one since the list was read; then the pull below looks again. */
static pl_err follow_agreed(void *arg, struct pl_register *reg, size_t item)
{
    struct pass *s = arg;
    const struct pl_cell *cell = &s->agreed[item];
    struct pl_sync *r PL_CLEANUP(pl_sync_close) = NULL;
    struct pl_rd payload = pl_rd(cell->value.payload);
    (void)reg;
    if (open_name(&r, s, cell->name) != PL_OK || r->depth > 1 ||
        pl_rd_be64(&payload) <= r->cached.bundle.version)
        return PL_OK;
    r->cell = *cell;
    (void)!pl_sync_follow(r);
    r->cell.value = (struct pl_value){0}; /* it is the pass's */
    return PL_OK;
}

/* Files that are synced at the same time share the file system's commits. */
static void follow_all_agreed(struct pass *s)
{
    struct pl_parallel work = {.visit = follow_agreed, .arg = s, .items = s->agreed_n};
    note(s, pl_parallel_run(&work, &s->reg));
    for (; s->agreed_n > 0; s->agreed_n--)
        pl_cell_free(&s->agreed[s->agreed_n - 1]);
}

static void take_agreed(void *arg, struct pl_cell *cell)
{
    struct pass *s = arg;
    const struct pl_value *v = &cell->value;
    if (!gets_files(s, cell->name) || v->removed || v->abridged)
        return;
    const struct pl_glance g = pl_cache_glance(&s->cache, &s->reg, cell->name, v->id);
    if (g.has_id || g.unsent || (!g.cached && !pl_payload_has_key(v->payload)))
        return;
    if (!s->agreed && !(s->agreed = calloc(AGREED_MAX, sizeof(*s->agreed))))
        return;
    struct pl_cell *copy = &s->agreed[s->agreed_n];
    *copy = *cell;
    if (pl_value_make(&copy->value, v, v->name, v->sets, v->ballot) != PL_OK)
        pl_cell_free(copy);
    else if (++s->agreed_n == AGREED_MAX)
        follow_all_agreed(s);
}

/* The review of a restore may yet replace this folder's descriptor, and a pin is final. */
static bool may_pin(const struct pass *s, const struct pl_register *reg)
{
    return s->order->fills &&
           (reg->by.awaiting ? s->order->pins_restored : !s->order->confirms_restore);
}

static bool lacks_pins(const struct pass *s, const struct pl_listed *listed)
{
    return listed && may_pin(s, &s->reg) && (listed->to_pin & s->listing.vaults & ~listed->pinned);
}

/* Only a vault that has a copy takes a pin. A repair of the keys finds out which have one, and so
 * adds the pins that are missing at only some vaults. */
static uint64_t presumed_holders(const struct pass *s, const struct pl_sync *r)
{
    struct pl_pin_order order;
    if (!s->order->values)
        return UINT64_MAX;
    pl_pin_order_of(&order, &r->reg, r->cell.value.payload);
    return r->cell.pins.state == PL_PINS_NONE ? ~order.moved : 0;
}

static pl_err upload(struct pass *s, struct pl_sync *r)
{
    const bool pins = may_pin(s, &r->reg) && pl_sync_needs_pins(r, presumed_holders(s, r));
    if (s->order->dry_run || !pl_sync_is_writable(r) || (!pins && !pl_sync_is_unsent(r)))
        return PL_OK;
    PL_TRY(r->depth > 1 ? pl_sync_keep(r) : pl_sync_finish(r));
    if (!pins || !s->order->counts_pins)
        return PL_OK;
    /* No vault takes a pin if a creator has deleted the key. */
    struct pl_cell written PL_CLEANUP(pl_cell_free) = pl_cell_named(r->cell.name);
    PL_TRY(pl_register_read(&r->reg, &written));
    s->work.done += written.pins.state != PL_PINS_NONE;
    return PL_OK;
}

static pl_err sync_name(struct pass *s, const char *name)
{
    struct pl_sync *r PL_CLEANUP(pl_sync_close) = NULL;
    bool has_changed;
    PL_TRY(open_name(&r, s, name));
    /* After a restore, every name is about to be written for its pins. */
    if (s->order->pins_restored && lacks_pins(s, pl_listing_find(&s->listing, name)))
        PL_TRY(pl_sync_pull_to_write(&has_changed, r, (struct pl_meanwhile){0}));
    else
        PL_TRY(pl_sync_pull(r));
    return upload(s, r);
}

/* ---- All names ------------------------------------------------------------------------------- */

static pl_err sync_due(void *arg, struct pl_register *reg, size_t item)
{
    struct pass *s = arg;
    const char *name;
    (void)reg;
    memcpy((void *)&name, s->due.p + item * sizeof(name), sizeof(name));
    const pl_err e = sync_name(s, name);
    note_skipped(s, e);
    return pl_err_code(e) == PL_E_DESCRIPTOR_BUSY ? PL_OK : e;
}

static pl_err note_kind(void *arg, const struct pl_store_entry *file)
{
    static_assert(PL_STORE_KINDS <= 32, "each kind needs a bit");
    ((struct pl_cache *)arg)->absent_kinds &= ~(UINT32_C(1) << file->kind);
    return PL_OK;
}

/* A folder keeps nothing of a record without a key, such as a tracked item's. */
static bool needs_pull(const struct pass *s, const struct pl_glance *g,
                       const struct pl_listed *listed)
{
    if (g->unsent)
        return true;
    if (!listed)
        return g->cached && s->listing.restarted == s->listing.vaults;
    if (pl_listed_is_doubted(listed) || lacks_pins(s, listed))
        return true;
    return !g->has_id && (g->cached || (listed->has_key && !listed->removed));
}

/* Notes whether the name needs a pull. `listed` is NULL if no vault has listed it. */
static void consider(struct pass *s, const struct pl_cache *cache, const char *name,
                     const struct pl_listed *listed)
{
    struct pl_unchanged same = {0};
    if (!gets_files(s, name))
        return;
    const struct pl_glance g = pl_cache_glance(cache, &s->reg, name, listed ? listed->id : NULL);
    if (needs_pull(s, &g, listed)) {
        pl_wr_bytes(&s->due, pl_span((const void *)&name, sizeof(name)));
    } else if (s->order->unchanged && !listed && g.cached) {
        (void)snprintf(same.name, sizeof(same.name), "%s", name);
        memcpy(same.descriptor, g.descriptor, sizeof(same.descriptor));
        pl_wr_bytes(s->order->unchanged, pl_span(&same, sizeof(same)));
    }
}

/* Considers the names that the vaults have listed, and those that only the folder has. Most kinds
 * of files occur nowhere in a folder, so those are not sought under each name. */
static void find_due(struct pass *s, struct pl_store_list *cached)
{
    struct pl_cache cache = s->cache;
    if (!s->order->only_listed || s->listing.restarted == s->listing.vaults) {
        cache.absent_kinds = UINT32_MAX;
        if (pl_store_each(cache.folder, note_kind, &cache) != PL_OK)
            cache.absent_kinds = 0;
        note(s, pl_store_cached_names(cached, cache.folder));
    }
    for (size_t i = 0; i < cached->n; i++)
        if (!pl_listing_find(&s->listing, cached->text[i]))
            consider(s, &cache, cached->text[i], NULL);
    for (size_t i = 0; i < s->listing.names; i++)
        consider(s, &cache, s->listing.name[i]->name, s->listing.name[i]);
    for (size_t i = 0; i < s->names.n; i++)
        if (!pl_listing_find(&s->listing, s->names.text[i]) &&
            !pl_store_cache_has(cache.folder, PL_CACHE_RECORD, s->names.text[i]))
            consider(s, &cache, s->names.text[i], NULL);
}

static void sync_names(struct pass *s)
{
    struct pl_store_list cached PL_CLEANUP(pl_store_list_free) = {0};
    s->due = pl_wr_heap(SIZE_MAX / 2);
    find_due(s, &cached);
    note(s, pl_wr_end(&s->due));
    s->work = (struct pl_parallel){.visit = sync_due,
                                   .arg = s,
                                   .items = s->due.n / sizeof(const char *),
                                   .steps = s->order->steps,
                                   .doing = "exchanging records with the folder"};
    note(s, pl_parallel_run(&s->work, &s->reg));
    s->order->pinned += s->work.done;
}

/* A replaced vault that no roster has listed was a sole owner's, and had no records. */
static size_t count_replaced(const struct pl_chain *chain)
{
    const struct pl_api_roster *head = &pl_chain_head(chain)->m;
    size_t replaced = 0;
    for (size_t i = 0; i < head->successors.n; i++) {
        size_t at = 0;
        while (at < chain->n && !pl_roster_vault(chain->roster[at], head->successors.v[i].from))
            at++;
        replaced += at < chain->n;
    }
    return replaced;
}

/* The rosters remember replaced vaults, and the folder any record that it has seen. */
static enum pl_founding founding_of(const struct pl_register *reg, const struct pl_cache *cache)
{
    struct pl_store_list cached PL_CLEANUP(pl_store_list_free) = {0};
    const bool had_records = count_replaced(&reg->anchor->list->chain) >= reg->n ||
                             pl_store_cached_names(&cached, cache->folder) != PL_OK || cached.n > 0;
    return had_records ? PL_FOUND_NEVER : PL_FOUND_IF_ALL;
}

pl_err pl_sync_found(const struct pl_register *reg, const struct pl_cache *cache)
{
    struct pl_listing listing PL_CLEANUP(pl_listing_free) = {.fenced = true};
    struct pl_filled filled;
    PL_TRY(pl_register_list(reg, &listing));
    return pl_register_fill(&filled, reg, &listing, founding_of(reg, cache));
}

static pl_err fetch(struct pass *s)
{
    struct pl_listing *l = &s->listing;
    const bool lists_all = pl_span_zero(PL_ARR(l->cursor));
    l->agreed = take_agreed;
    l->arg = s;
    l->steps = s->order->steps;
    const pl_err e = lists_all ? pl_register_list_kept(&s->reg, l) : pl_register_list(&s->reg, l);
    struct pl_failure failure;
    pl_failure_keep(&failure, e);
    follow_all_agreed(s);
    return e == PL_OK ? PL_OK : pl_failure_restore(&failure);
}

static pl_err list_again(struct pass *s)
{
    pl_listing_free(&s->listing);
    s->listing = (struct pl_listing){0};
    return fetch(s);
}

static pl_err list(struct pass *s)
{
    s->listing.before_repair = s->order->before_repair;
    s->listing.fenced = s->order->fills;
    const pl_err e = fetch(s);
    if (e == PL_OK || !s->order->fills)
        return e;
    note(s, e); /* it may still be read without the witnesses */
    s->order->fills = false;
    return list_again(s);
}

/* The quorum that declared vaults lost has accepted what the records lose with them. That holds
 * until the vaults have a mark that they can be a majority for. */
static void accept_signed_loss(struct pass *s)
{
    const struct pl_roster *roster = pl_anchor_roster(s->reg.anchor);
    if (s->order->accept_loss || roster->m.lost.n == 0 ||
        pl_sets_covered(&s->reg, s->listing.mark.sets, UINT64_MAX))
        return;
    s->order->accept_loss = s->reg.accept_loss = s->reg.keeps_unreadable = true;
}

pl_err pl_sync_all(struct pl_hsm *hsm, struct pl_sync_order *order)
{
    struct pl_wr cursors PL_CLEANUP(pl_wr_free) = pl_wr_heap(CURSORS_BYTES);
    if (!pl_sync_has_cache(hsm))
        return PL_OK;
    struct pass *s PL_CLEANUP(pass_free) = calloc(1, sizeof(*s));
    PL_REQUIRE(s, NO_MEMORY);
    s->hsm = hsm;
    s->order = order;
    s->reg.accept_loss = order->accept_loss;
    PL_TRY(pl_register_open(&s->reg, hsm, 0));
    s->reg.confirms_restore = order->confirms_restore;
    if (pl_sync_any_is_open() || s->reg.as) /* other threads have neither its locks nor its role */
        s->reg.threads = 0;
    PL_REQUIRE(!order->accept_loss || (s->reg.by.admin && !s->reg.by.maintainer), RECORD_DENIED);
    order->fills &= s->reg.by.admin && !order->dry_run;
    PL_TRY(pl_cache_open(&s->cache, s->reg.crypto, hsm->folder));
    PL_TRY(read_cursors(&cursors, s));
    if (!order->only_listed) {
        note(s, pl_store_names(&s->names, hsm->folder));
        note(s, pl_store_index_read(&s->formers, hsm->folder));
    }
    const enum pl_founding founding =
        order->fills ? founding_of(&s->reg, &s->cache) : PL_FOUND_NEVER;
    PL_TRY(list(s));
    if (order->fills) {
        accept_signed_loss(s);
        note(s, pl_register_fill(&order->filled, &s->reg, &s->listing, founding));
    }
    PL_TRY(order->filled.inherited ? list_again(s) : PL_OK);
    sync_names(s);
    note(s, write_cursors(s, pl_wr_span(&cursors)));
    if (order->fills && !s->skipped)
        hsm->records_filled = true;
    pl_hsm_enter();
    return s->failure.error ? pl_hsm_explain(s->failure.error, "%s", s->failure.detail) : PL_OK;
}

/* ---- Without a folder ------------------------------------------------------------------------ */

static pl_err read_pinned(const struct pl_value **out, struct pl_register *reg,
                          struct pl_cell *cell)
{
    struct pl_attempts attempts PL_CLEANUP(pl_attempts_end);
    pl_err e;
    pl_attempts_begin(&attempts, 0);
    do {
        e = pl_register_read(reg, cell);
        e = e == PL_OK ? pl_pins_choose(out, reg, cell) : e;
    } while (pl_register_try_again(reg, cell, &attempts, &e));
    return e;
}

pl_err pl_sync_fetch_unchecked(struct pl_wr *out, struct pl_hsm *hsm, const char *name)
{
    struct pl_register reg PL_CLEANUP(pl_register_close) = {0};
    struct pl_cell cell PL_CLEANUP(pl_cell_free) = {0};
    const struct pl_value *value = &cell.value;
    PL_REQUIRE(pl_register_exists(hsm) && pl_hsm_check_name(name) == PL_OK, NAME_UNKNOWN);
    snprintf(cell.name, sizeof(cell.name), "%s", name);
    PL_TRY(pl_register_open(&reg, hsm, 0));
    PL_TRY(read_pinned(&value, &reg, &cell));
    const struct pl_span descriptor = pl_payload_file(value->payload, PL_STORE_KEY);
    PL_REQUIRE(descriptor.n, NAME_UNKNOWN);
    pl_wr_bytes(out, descriptor);
    return pl_wr_end(out);
}

pl_err pl_sync_fetch(struct pl_wr *out, struct pl_hsm *hsm, const char *name)
{
    struct pl_wr descriptor PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_RECORD_BYTES);
    char stored[PL_HSM_NAME_MAX + 1];
    name = pl_app_name_stored(stored, name);
    PL_TRY(pl_sync_fetch_unchecked(&descriptor, hsm, name));
    PL_TRY(pl_application_check_key(hsm, name, pl_wr_span(&descriptor)));
    pl_wr_bytes(out, pl_wr_span(&descriptor));
    return pl_wr_end(out);
}

pl_err pl_sync_create(struct pl_hsm *hsm, const char *name, struct pl_span descriptor)
{
    struct pl_register reg PL_CLEANUP(pl_register_close) = {0};
    struct pl_cell cell PL_CLEANUP(pl_cell_free) = pl_cell_named(name);
    struct pl_bundle b PL_CLEANUP(pl_bundle_free) = {.version = 1};
    struct pl_wr payload PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_RECORD_BYTES);
    PL_TRY(pl_register_open(&reg, hsm, 0));
    PL_TRY(pl_bundle_put(&b, reg.crypto, pl_store_row(PL_STORE_KEY)->suffix, descriptor));
    PL_TRY(pl_bundle_write(&payload, &b));
    return pl_memo_store(&reg, &cell, pl_wr_span(&payload));
}
