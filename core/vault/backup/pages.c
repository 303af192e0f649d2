/* Taking a backup: see backup.h. */
#include "vault/backup/internal.h"
#include "vault/team/holdings.h"
#include "vault/ops/ops.h"

#include <stdlib.h>
#include <string.h>

enum {
    ITEM_OVERHEAD = 2048,
    CLOCK_SKEW_S = 600,
    ANSWER_BYTES = 640 * 1024, /* of items and repeated values, so that the response has 1 MiB */
};
static_assert(3 * PL_LIMIT_RECORD_BYTES + ITEM_OVERHEAD <= ANSWER_BYTES, "any record fits");

/* The cursor of an open backup after its first pass. */
#define AFTER_ALL_KEYS PL_U53_MAX

/* ---- Keys of a backup ------------------------------------------------------------------------ */

pl_err pl_backup_key(uint8_t out[static PL_PART_BYTES], struct pl_crypto *c,
                     const uint8_t *log_secret, const struct pl_api_backup_header *header)
{
    return pl_hkdf(c, out, PL_PART_BYTES, pl_span(log_secret, PL_ROOT_KEY_BYTES),
                   PL_ARR(header->salt), PL_LIT("pleiad backup key 1"));
}

static pl_err derive_key(uint8_t **out, const struct pl_backup_call *call)
{
    *out = pl_arena_take(call->env->secrets, PL_PART_BYTES);
    PL_REQUIRE(*out, NO_MEMORY);
    return pl_backup_key(*out, call->env->crypto, call->log_secret, &call->page.m);
}

pl_err pl_backup_material_keys(const struct pl_vault_keys **out, const struct pl_env *env,
                               const uint8_t key[static PL_PART_BYTES])
{
    struct pl_vault_keys *keys = (void *)pl_arena_take(env->secrets, sizeof(*keys));
    *out = keys;
    PL_REQUIRE(keys, NO_MEMORY);
    return pl_hkdf(env->crypto, keys->record, sizeof(keys->record), pl_span(key, PL_PART_BYTES),
                   pl_span(NULL, 0), PL_LIT("pleiad backup material 1"));
}

pl_err pl_backup_page_key(const uint8_t **out, const struct pl_env *env,
                          const uint8_t key[static PL_PART_BYTES],
                          const struct pl_api_backup_header *header)
{
    uint8_t *page_key = pl_arena_take(env->secrets, PL_AES_KEY_BYTES);
    *out = page_key;
    PL_REQUIRE(page_key, NO_MEMORY);
    return pl_hkdf(env->crypto, page_key, PL_AES_KEY_BYTES, pl_span(key, PL_PART_BYTES),
                   PL_ARR(header->nonce), PL_LIT("pleiad backup page 1"));
}

/* ---- Under the mutex ------------------------------------------------------------------------- */

static bool fits(const struct pl_backup_call *call, size_t bytes, size_t shown)
{
    return bytes <= BATCH_BYTES && (!call->m->open || bytes + shown <= ANSWER_BYTES);
}

/* Returns false if the batch is full. */
static bool take_cell(struct pl_backup_call *call, const struct cell *found)
{
    const size_t bytes = found->value.n + pl_cell_older_value(found).n + ITEM_OVERHEAD;
    const bool is_mark = pl_span_zero(PL_ARR(found->address));
    struct cell cell = *found;
    if (call->cells++ == PL_LIST_PAGE ||
        !fits(call, call->items.n + bytes, call->shown + found->value.n))
        return false;
    if (is_mark || (!found->value.n && !found->pin.value.n))
        return true;
    pl_wr_u8(&call->items, pl_cell_has_pin(found) ? ITEM_PINNED_CELL : ITEM_CELL);
    pl_code_pinned_cell(&(struct coder){.w = &call->items}, &cell);
    call->shown += found->value.n;
    call->page.m.records++;
    return true;
}

/* Takes the first *out_taken of these keys, as many as fit. */
static pl_err take_keys(size_t *out_taken, struct pl_backup_call *call, const struct pl_vault *v,
                        struct record *const *found, size_t n)
{
    struct pl_api_backup_header *h = &call->page.m;
    struct pl_wr uses PL_CLEANUP(pl_wr_free) = pl_wr_heap(USES_BYTES);
    size_t bytes = call->items.n;
    for (*out_taken = 0; *out_taken < n; ++*out_taken) {
        struct record *r = found[*out_taken];
        const bool is_recoverable = pl_policy_lifecycle(r->policy->policy)->recoverable;
        const bool is_live = pl_record_is_live(r);
        if (is_live && !is_recoverable) {
            pl_wr_bytes(&call->left_out, PL_ARR(r->handle));
            h->left_out++;
        }
        if (!is_recoverable || !(is_live || pl_record_is_teams_deleted(r)))
            continue;
        uses.n = 0;
        PL_TRY(pl_uses_write(&uses, v, r->handle));
        bytes += r->sealed_n + pl_policy_text(r->policy->policy).n + uses.n + ITEM_OVERHEAD;
        if (!fits(call, bytes, call->shown))
            return PL_OK;
        pl_wr_u8(&call->uses, is_live ? pl_record_state(r, v->since) == PL_STATE_ACTIVE
                                      : !r->birth.deleted_frozen);
        pl_wr_vec(&call->uses, pl_wr_span(&uses));
        pl_record_get(r);
        call->key[call->keys++] = r;
        h->keys += is_live;
    }
    return PL_OK;
}

/* Takes the cells from before this entry, and returns whether it has taken all. */
static bool take_first_cells(struct pl_backup_call *call, const struct pl_vault *v, uint64_t before)
{
    struct pl_api_backup_header *h = &call->page.m;
    for (const struct cell *c; (c = pl_cell_from(v, h->cursor)) && c->changed < before;
         h->cursor = c->changed + 1)
        if (!take_cell(call, c))
            return false;
    h->in_keys = true;
    h->cursor = 0;
    return true;
}

static pl_err take_first_pass(struct pl_backup_call *call, const struct pl_vault *v)
{
    const uint64_t before = call->m->has_records_from ? call->m->records_from : UINT64_MAX;
    struct pl_api_backup_header *h = &call->page.m;
    struct record *found[PL_LIST_PAGE];
    size_t taken;
    if (!h->in_keys && !take_first_cells(call, v, before))
        return PL_OK;
    size_t n = pl_order_from(&v->order, found, PL_LIST_PAGE, h->cursor);
    while (n && found[n - 1]->born >= before)
        n--;
    PL_TRY(take_keys(&taken, call, v, found, n));
    call->answer.more = taken < n || n == PL_LIST_PAGE;
    h->last = !call->answer.more && !call->m->open;
    if (taken)
        h->cursor = found[taken - 1]->born + 1;
    if (!call->answer.more && call->m->open)
        h->cursor = AFTER_ALL_KEYS;
    return PL_OK;
}

static pl_err take_held(struct pl_backup_call *call, const struct pl_vault *v,
                        struct pl_held_changes *held)
{
    const size_t left = pl_held_count(&held->keys) - held->next_key;
    size_t taken = 0;
    for (; held->next_cell < pl_held_count(&held->cells); held->next_cell++) {
        const struct cell *c = pl_held_cells(held)[held->next_cell];
        if (!take_cell(call, c))
            return PL_OK;
        held->records_from = c->changed + 1;
    }
    if (left)
        PL_TRY(take_keys(&taken, call, v, pl_held_keys(held) + held->next_key,
                         left < PL_LIST_PAGE ? left : PL_LIST_PAGE));
    held->next_key += taken;
    if (taken)
        held->keys_from = pl_held_keys(held)[held->next_key - 1]->last + 1;
    return PL_OK;
}

static pl_err take_changes(struct pl_backup_call *call, const struct pl_vault *v)
{
    struct pl_api_backup_batch *a = &call->answer;
    struct pl_held_changes *held;
    PL_REQUIRE(call->page.m.cursor == AFTER_ALL_KEYS, BACKUP_PARTIAL);
    PL_TRY(pl_held_find_changes(&held, call, v));
    PL_TRY(take_held(call, v, held));
    const bool all = held->next_cell == pl_held_count(&held->cells) &&
                     held->next_key == pl_held_count(&held->keys);
    a->more = !all || held->truncated;
    a->has_records_from = held->with_records;
    a->records_from = held->records_from;
    a->has_keys_from = true;
    a->keys_from = held->keys_from;
    if (all)
        pl_held_release(held);
    return PL_OK;
}

/* Another start of the vault may have another log secret, and so another key. */
static bool is_current(const struct pl_backup_call *call, const struct pl_vault *v)
{
    const struct pl_api_backup_header *h = &call->page.m;
    return h->epoch == v->boots && !h->last && !h->continues &&
           memcmp(h->basis, call->roster->basis, sizeof(h->basis)) == 0 &&
           memcmp(h->caller, call->peer->spki_sha256, sizeof(h->caller)) == 0 &&
           call->now_s >= h->date - CLOCK_SKEW_S && call->now_s <= h->date + PL_BACKUP_S;
}

pl_err pl_backup_collect(struct pl_backup_call *call, struct pl_vault *v)
{
    call->roster = pl_vault_roster(v);
    PL_REQUIRE(call->peer->has_key && pl_roster_by_key(call->roster, call->peer->spki_sha256),
               DENIED);
    PL_REQUIRE(!pl_peer_is_suspended(v, call->peer), SUSPENDED);
    PL_REQUIRE(pl_config_unlocks(v->config, &v->self), BACKUP_SEALED);
    PL_REQUIRE(call->roster->m.custodians.n > 0, BACKUP_CUSTODIANS);
    /* Under the mutex, the generation is that of this roster and its custodians. */
    const struct pl_own_generation *g = pl_generation_newest(call->env->keys);
    call->log_secret = g ? g->secret : call->log_secret;
    call->wait = v->applied;
    call->roster_serial = call->roster->m.serial;
    if (!call->m->has_after) {
        call->page.m.epoch = v->boots;
        memcpy(call->config_root, v->config->root, sizeof(call->config_root));
        return PL_OK;
    }
    PL_REQUIRE(is_current(call, v), BACKUP_EXPIRED);
    PL_TRY(call->m->has_keys_from ? take_changes(call, v) : take_first_pass(call, v));
    PL_TRY(pl_wr_end(&call->left_out));
    return pl_wr_end(&call->uses);
}

pl_err pl_backup_end(struct pl_backup_call *call, struct pl_vault *v, const struct pl_log *log,
                     pl_err e)
{
    struct change ch = {.kind = PL_ENTRY_BACKED_UP, .now = call->env->now, .has_key = true};
    for (size_t i = 0; i < call->keys; i++)
        pl_record_put(call->key[i]);
    pl_roster_put(call->roster);
    pl_wr_free(&call->items);
    pl_wr_free(&call->uses);
    pl_wr_free(&call->left_out);
    if (e != PL_OK || call->m->has_after)
        return e;
    memcpy(ch.caller, call->peer->spki_sha256, sizeof(ch.caller));
    memcpy(ch.request, call->page.m.parts, sizeof(ch.request));
    PL_TRY(pl_vault_write(v, log, &ch));
    call->wait = v->applied;
    return PL_OK;
}

/* ---- Without it ------------------------------------------------------------------------------ */

pl_err pl_backup_prepare(struct pl_backup_call *call)
{
    call->items = pl_wr_heap(BATCH_BYTES);
    call->uses = pl_wr_heap(BATCH_BYTES);
    call->left_out = pl_wr_heap(BATCH_BYTES);
    call->answer = (struct pl_api_backup_batch){.has_more = call->m->open, .more = true};
    PL_REQUIRE(call->m->open || (!call->m->has_keys_from && !call->m->has_records_from),
               JSON_MISSING);
    PL_REQUIRE(call->m->has_after != call->m->has_manifest, JSON_MISSING);
    if (!call->m->has_after)
        return PL_OK;
    return pl_page_header_read(&call->page, call->env->crypto, call->env->self, call->m->after);
}

static pl_err write_key(struct pl_backup_call *call, const struct resealing *how,
                        const struct record *r, struct pl_rd *taken)
{
    struct pl_wr body PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_ENTRY_BODY_MAX);
    struct change ch = pl_change_returning(r, call->env->now);
    ch.birth.awaits_confirmation = pl_rd_u8(taken) != 0;
    ch.birth.deleted_frozen = false;
    ch.uses = pl_rd_vec(taken, USES_BYTES);
    PL_TRY(pl_change_write(&body, &ch));
    pl_wr_u8(&call->items, pl_record_is_live(r) ? ITEM_KEY : ITEM_DELETED_KEY);
    pl_wr_vec(&call->items, pl_wr_span(&body));
    pl_wr_be32(&call->items, r->sealed_n);
    uint8_t *sealed = pl_wr_take(&call->items, r->sealed_n);
    PL_REQUIRE(sealed, NO_MEMORY);
    return pl_record_reseal(sealed, how, r);
}

/* Makes call->page the header of the next page, and appends that page. */
static pl_err write_page(struct pl_wr *out, struct pl_backup_call *call, const uint8_t *key,
                         struct pl_span plain)
{
    struct pl_wr data PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_PAGE_BYTES);
    struct pl_wr statement PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CARRIER_MAX);
    struct pl_wr header PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CARRIER_MAX);
    const struct pl_env *env = call->env;
    struct pl_api_backup_header *h = &call->page.m;
    const uint8_t zero_iv[PL_GCM_IV_BYTES] = {0}, *page_key;
    uint8_t *sealed = pl_wr_take(&data, plain.n + PL_GCM_TAG_BYTES);
    PL_REQUIRE(sealed, NO_MEMORY);
    h->number++;
    memcpy(h->previous, call->page.sha256, sizeof(h->previous));
    /* A page may be requested twice, with other contents, so its number would not do. */
    PL_TRY(pl_hkdf(env->crypto, h->nonce, sizeof(h->nonce), PL_ARR(env->entropy),
                   PL_ARR(h->previous), PL_LIT("pleiad backup nonce 1")));
    PL_TRY(pl_backup_page_key(&page_key, env, key, h));
    PL_TRY(pl_gcm_seal(env->crypto, sealed, page_key, zero_iv, PL_ARR(h->parts), plain));
    PL_TRY(pl_sha256_one(env->crypto, h->data, pl_wr_span(&data)));
    PL_TRY(pl_api_write_backup_header(&statement, h));
    PL_TRY(pl_sha256_one(env->crypto, call->page.sha256, pl_wr_span(&statement)));
    PL_TRY(pl_signed_make(env->crypto, &header, &env->keys->use[PL_USE_ATTESTATION],
                          PL_BACKUP_PAGE_TYP, pl_wr_span(&statement)));
    return pl_api_write_backup_page(
        out, &(struct pl_api_backup_page){pl_wr_span(&data), pl_wr_span(&header)});
}

struct batch {
    struct pl_wr parts, contents, left_out, deleted, page[PL_BATCH_PAGES];
    struct pl_span text[PL_BATCH_PAGES];
    size_t pages;
};

static void batch_free(struct batch *b)
{
    pl_wr_free(&b->parts);
    pl_wr_free(&b->contents);
    pl_wr_free(&b->left_out);
    pl_wr_free(&b->deleted);
    for (size_t i = 0; i < b->pages; i++)
        pl_wr_free(&b->page[i]);
}

static pl_err write_pages(struct batch *b, struct pl_backup_call *call, const uint8_t *key)
{
    struct pl_api_backup_header *h = &call->page.m;
    struct pl_rd items = pl_rd(pl_wr_span(&call->items));
    const bool last = h->last;
    PL_TRY(pl_wr_end(&call->items));
    do {
        const size_t i = b->pages++, left = pl_rd_left(&items);
        h->continues = left > PL_PAGE_PLAIN;
        h->last = last && !h->continues;
        b->page[i] = pl_wr_heap(PL_PAGE_BYTES);
        PL_TRY(write_page(&b->page[i], call, key,
                          pl_rd_bytes(&items, h->continues ? PL_PAGE_PLAIN : left)));
        b->text[i] = pl_wr_span(&b->page[i]);
    } while (h->continues);
    return PL_OK;
}

/* The first page is empty. It only gives the caller a header to go on from. */
static pl_err write_start(struct batch *b, struct pl_backup_call *call)
{
    const struct pl_env *env = call->env;
    struct pl_api_backup_header *h = &call->page.m;
    struct pl_parts parts PL_CLEANUP(pl_parts_free) = {0};
    uint8_t *key, *entropy = pl_arena_take(env->secrets, 32);
    PL_REQUIRE(entropy, NO_MEMORY);
    PL_TRY(pl_random_secret(entropy, 32, env, "backup parts"));
    PL_TRY(pl_random_secret(h->salt, sizeof(h->salt), env, "backup salt"));
    PL_TRY(derive_key(&key, call));
    struct pl_parts_order order = {.self = env->self,
                                   .attestation = &env->keys->use[PL_USE_ATTESTATION],
                                   .key_list = call->key_list,
                                   .roster = call->roster,
                                   .config_root = call->config_root,
                                   .log_size = call->wait,
                                   .date_s = call->now_s,
                                   .key = key,
                                   .entropy = entropy};
    memcpy(order.salt, h->salt, sizeof(order.salt));
    PL_TRY(pl_parts_make(&b->parts, env->crypto, &order, env->secrets));
    PL_TRY(pl_parts_load(&parts, env->crypto, pl_wr_span(&b->parts)));
    h->date = call->now_s;
    memcpy(h->basis, call->roster->basis, sizeof(h->basis));
    memcpy(h->caller, call->peer->spki_sha256, sizeof(h->caller));
    memcpy(h->manifest, call->m->manifest, sizeof(h->manifest));
    memcpy(h->parts, parts.sha256, sizeof(h->parts));
    return write_pages(b, call, key);
}

static pl_err add_digest(struct pl_wr *out, const struct pl_env *env, const uint8_t *handle)
{
    uint8_t digest[PL_SHA256_BYTES];
    PL_TRY(pl_holding_digest(env->crypto, digest, env->self->vault_id, handle));
    pl_wr_bytes(out, PL_ARR(digest));
    return pl_wr_end(out);
}

/* Before the keys are written, call->items has only cells. */
static pl_err describe(struct batch *b, const struct pl_backup_call *call)
{
    struct contents *c PL_CLEANUP(pl_heap_cleanup) = calloc(1, sizeof(*c));
    const struct pl_env *env = call->env;
    struct pl_rd taken = pl_rd(pl_wr_span(&call->uses));
    PL_REQUIRE(c, NO_MEMORY);
    for (struct pl_rd in = pl_rd(pl_wr_span(&call->items)); pl_rd_left(&in);) {
        struct cell cell = {0};
        PL_TRY(pl_backup_read_cell(&cell, pl_rd_u8(&in), &in));
        PL_TRY(pl_contents_add_cell(c, &cell));
    }
    for (size_t i = 0; i < call->keys; i++) {
        const bool is_active = pl_rd_u8(&taken);
        (void)pl_rd_vec(&taken, USES_BYTES);
        if (pl_record_is_live(call->key[i]))
            PL_TRY(pl_contents_add_key(c, env, call->roster->team, call->key[i], is_active));
        else
            PL_TRY(add_digest(&b->deleted, env, call->key[i]->handle));
    }
    for (size_t at = 0; at < call->left_out.n; at += PL_HANDLE_BYTES)
        PL_TRY(add_digest(&b->left_out, env, call->left_out.p + at));
    return pl_contents_write(&b->contents, c);
}

static pl_err write_batch(struct batch *b, struct pl_backup_call *call)
{
    const struct pl_env *env = call->env;
    struct resealing how = {.crypto = env->crypto, .from = env->keys, .secrets = env->secrets};
    struct pl_rd taken = pl_rd(pl_wr_span(&call->uses));
    uint8_t *key;
    if (call->m->has_keys_from && !call->items.n && !call->keys && !call->left_out.n)
        return pl_wr_end(&call->items);
    PL_TRY(call->m->open ? describe(b, call) : PL_OK);
    PL_TRY(derive_key(&key, call));
    PL_TRY(pl_backup_material_keys(&how.to, env, key));
    for (size_t i = 0; i < call->keys; i++)
        PL_TRY(write_key(call, &how, call->key[i], &taken));
    return write_pages(b, call, key);
}

pl_err pl_backup_write(struct pl_backup_call *call, struct pl_wr *out)
{
    struct batch b PL_CLEANUP(batch_free) = {.parts = pl_wr_heap(PL_PARTS_BYTES),
                                             .contents = pl_wr_heap(CONTENTS_BYTES),
                                             .left_out = pl_wr_heap(BATCH_BYTES),
                                             .deleted = pl_wr_heap(BATCH_BYTES)};
    struct pl_api_backup_batch m = call->answer;
    const size_t mark = pl_arena_mark(call->env->secrets);
    const pl_err e = call->m->has_after ? write_batch(&b, call) : write_start(&b, call);
    pl_arena_release(call->env->secrets, mark);
    PL_TRY(e);
    m.pages.v = b.text;
    m.pages.n = b.pages;
    m.has_parts = b.parts.n > 0;
    m.parts = pl_wr_span(&b.parts);
    m.has_contents = b.contents.n > 0;
    m.contents = pl_wr_span(&b.contents);
    m.has_deleted = b.deleted.n > 0;
    m.deleted = pl_wr_span(&b.deleted);
    m.has_left_out = b.left_out.n > 0;
    m.left_out = pl_wr_span(&b.left_out);
    return pl_api_write_backup_batch(out, &m);
}
