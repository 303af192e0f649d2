/* Encrypting and decrypting one value. Each data key encrypts once, so its IV is zero. */
#include "client/kv/wrapped.h"
#include "private/restore.h"

#include <stdlib.h>
#include <string.h>

enum { BOX_MAX = PL_KV_VALUE_MAX + 2 * PL_KV_WRAPPED_MAX, BUCKET_DIGITS = 7 };

static const uint8_t iv[PL_GCM_IV_BYTES];

/* Vaults log the context's start, so that names the path only to those who have the instance id. */
static pl_err context_of(struct pl_kv_unwrap *out, const struct pl_kv_entry *entry,
                         const struct pl_kv_slot *slot)
{
    const struct pl_span parts[] = {PL_LIT("pleiad kv context 1"), pl_span_str(entry->cell.name)};
    uint8_t path[PL_SHA256_BYTES];
    struct pl_wr w = pl_wr_fixed(out->context, sizeof(out->context));
    PL_TRY(pl_hmac(entry->reg.crypto, path, PL_ARR(entry->reg.instance), parts, 2));
    pl_wr_bytes(&w, pl_span(path, PL_KV_CONTEXT_BYTES - PL_KV_ID_BYTES));
    pl_wr_bytes(&w, PL_ARR(slot->sealed.id));
    pl_wr_bytes(&w, slot->lock);
    pl_wr_bytes(&w, slot->pass);
    out->options = PL_HSM_OPTIONS(.context = {w.p, w.n});
    return pl_wr_end(&w);
}

pl_err pl_kv_unwrap_of(struct pl_kv_unwrap *out, const struct pl_kv_entry *entry,
                       const struct pl_kv_slot *slot)
{
    struct pl_rd r = pl_rd(slot->box);
    const struct pl_span wrapped = pl_rd_vec(&r, PL_KV_WRAPPED_MAX);
    PL_REQUIRE(!r.bad, RECORD_ALTERED);
    out->call = (struct pl_hsm_call){
        .op = PL_HSM_UNWRAP, .data = {wrapped.p, wrapped.n}, .options = &out->options};
    return context_of(out, entry, slot);
}

/* ---- Encrypting ------------------------------------------------------------------------------ */

static pl_err make_lock(struct pl_kv_boxing *b, struct pl_crypto *c)
{
    b->slot.lock = PL_ARR(b->lock);
    b->slot.pass = PL_ARR(b->pass);
    PL_TRY(pl_entropy(b->pass, sizeof(b->pass)));
    return pl_kv_lock_for(b->lock, c, b->slot.pass);
}

pl_err pl_kv_box_start(struct pl_kv_boxing *b, const struct pl_kv_entry *entry,
                       struct pl_hsm_key *key, struct pl_span value)
{
    struct pl_wr secret PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_AES_KEY_BYTES);
    struct pl_kv_unwrap use;
    uint8_t *data_key = pl_wr_take(&secret, PL_AES_KEY_BYTES);
    b->slot.sealed.method = PL_KV_WRAPPED;
    b->slot.key = pl_span_str(key->name);
    b->ciphertext = pl_wr_heap(value.n + PL_GCM_TAG_BYTES);
    uint8_t *sealed = pl_wr_take(&b->ciphertext, value.n + PL_GCM_TAG_BYTES);
    PL_REQUIRE(data_key && sealed, NO_MEMORY);
    PL_TRY(pl_entropy(data_key, PL_AES_KEY_BYTES));
    if (pl_guarded_takes_locks(&entry->reg))
        PL_TRY(make_lock(b, entry->reg.crypto));
    PL_TRY(context_of(&use, entry, &b->slot));
    PL_TRY(pl_gcm_seal(entry->reg.crypto, sealed, data_key, iv,
                       pl_span(use.context, PL_KV_CONTEXT_BYTES), value));
    PL_TRY(pl_waiter_init(&b->waiter, key->hsm));
    b->started = pl_hsm_wrap_start(key, data_key, PL_AES_KEY_BYTES, &use.options, pl_waiter_wake,
                                   &b->waiter);
    return PL_OK;
}

pl_err pl_kv_box_finish(struct pl_kv_boxing *b)
{
    struct pl_hsm_result *wrapped PL_CLEANUP(pl_result_cleanup) = NULL;
    const pl_err started = b->started;
    b->started = NULL;
    PL_TRY(pl_result_deliver(&wrapped, pl_waiter_finish(&b->waiter, started)));
    PL_REQUIRE(wrapped->n <= PL_KV_WRAPPED_MAX, RECORD_SIZE);
    b->box = pl_wr_heap(BOX_MAX);
    pl_wr_vec(&b->box, pl_result_span(wrapped));
    pl_wr_bytes(&b->box, pl_wr_span(&b->ciphertext));
    pl_wr_free(&b->ciphertext);
    b->slot.key_version = (uint16_t)wrapped->version;
    b->slot.box = pl_wr_span(&b->box);
    return pl_wr_end(&b->box);
}

void pl_kv_box_use_parts(struct pl_kv_boxing *b)
{
    b->slot.sealed.parts = (uint8_t)((b->box.n + PL_KV_PART_BYTES - 1) / PL_KV_PART_BYTES);
    b->slot.box = PL_LIT("");
}

void pl_kv_boxing_free(struct pl_kv_boxing *b)
{
    if (b->started)
        pl_hsm_result_free(pl_waiter_finish(&b->waiter, b->started));
    pl_wr_free(&b->box);
    pl_wr_free(&b->ciphertext);
    *b = (struct pl_kv_boxing){0};
}

/* ---- The cache of wrapped data keys ---------------------------------------------------------- */

struct pl_kv_seen {
    char entry[PL_KV_ENTRY_NAME], policy[PL_POLICY_NAME + 1];
    uint8_t id[PL_KV_ID_BYTES];
    uint32_t version;
    uint8_t context[PL_KV_CONTEXT_WITH_PASS];
    size_t context_n, key_n, wrapped_n;
    uint8_t bytes[]; /* the key's name, and then the wrapped data key */
};

static struct pl_kv_seen **bucket_of(const struct pl_kv_entry *entry)
{
    const char *digits = entry->cell.name + PL_KV_ENTRY_NAME - BUCKET_DIGITS;
    return &entry->kv->seen[strtoul(digits, NULL, 16) % PL_KV_SEEN];
}

static struct pl_kv_seen *seen_new(const struct pl_kv_entry *entry, const struct pl_kv_slot *slot)
{
    struct pl_kv_unwrap use;
    if (slot->sealed.parts || pl_kv_unwrap_of(&use, entry, slot) != PL_OK)
        return NULL;
    const struct pl_bytes wrapped = use.call.data;
    struct pl_kv_seen *s = wrapped.n ? malloc(sizeof(*s) + slot->key.n + wrapped.n) : NULL;
    if (!s)
        return NULL;
    *s = (struct pl_kv_seen){.version = slot->version,
                             .context_n = use.options.context.n,
                             .key_n = slot->key.n,
                             .wrapped_n = wrapped.n};
    memcpy(s->context, use.context, s->context_n);
    memcpy(s->entry, entry->cell.name, sizeof(s->entry));
    memcpy(s->policy, entry->policy, sizeof(s->policy));
    memcpy(s->id, slot->sealed.id, sizeof(s->id));
    memcpy(s->bytes, slot->key.p, s->key_n);
    memcpy(s->bytes + s->key_n, wrapped.p, wrapped.n);
    return s;
}

void pl_kv_remember(const struct pl_kv_entry *entry, const struct pl_kv_slot *slot)
{
    PL_EACH_SLOT(other, &entry->slots)
        if (slot && other->version > slot->version)
            return;
    struct pl_kv_seen *s = slot ? seen_new(entry, slot) : NULL, **bucket = bucket_of(entry);
    pthread_mutex_lock(&entry->kv->caches);
    free(*bucket);
    *bucket = s;
    pthread_mutex_unlock(&entry->kv->caches);
}

static struct pl_kv_seen *recall(const struct pl_kv_entry *entry, uint32_t version)
{
    struct pl_kv_seen *copy = NULL;
    pthread_mutex_lock(&entry->kv->caches);
    const struct pl_kv_seen *s = *bucket_of(entry);
    if (s && memcmp(s->entry, entry->cell.name, sizeof(s->entry)) == 0 &&
        (!version || version == s->version))
        copy = malloc(sizeof(*s) + s->key_n + s->wrapped_n);
    if (copy)
        memcpy(copy, s, sizeof(*s) + s->key_n + s->wrapped_n);
    pthread_mutex_unlock(&entry->kv->caches);
    return copy;
}

pl_err pl_kv_read_unwrapping(struct pl_kv_entry *entry, uint32_t version)
{
    struct pl_kv_seen *s PL_CLEANUP(pl_heap_cleanup) = recall(entry, version);
    struct pl_hsm_key *key PL_CLEANUP(pl_hsm_key_cleanup) = NULL;
    struct pl_waiter waiter;
    if (!s || pl_kv_key_open(&key, entry->kv, pl_span(s->bytes, s->key_n), s->policy) != PL_OK)
        return pl_kv_entry_read(entry);
    PL_TRY(pl_waiter_init(&waiter, entry->hsm));
    const pl_err started = pl_hsm_unwrap_start(
        key, s->bytes + s->key_n, s->wrapped_n,
        &PL_HSM_OPTIONS(.context = {s->context, s->context_n}), pl_waiter_wake, &waiter);
    const pl_err e = pl_kv_entry_read(entry);
    entry->data_key = pl_waiter_finish(&waiter, started);
    memcpy(entry->data_key_of, s->id, sizeof(s->id));
    if (e != PL_OK || entry->data_key->error != PL_OK || !pl_kv_slots_find(&entry->slots, s->id) ||
        strcmp(s->policy, entry->policy) != 0) {
        pl_hsm_result_free(entry->data_key);
        entry->data_key = NULL;
        pl_kv_remember(entry, NULL);
    }
    return e;
}

const struct pl_hsm_result *pl_kv_data_key(const struct pl_kv_entry *entry,
                                           const struct pl_kv_slot *slot)
{
    return memcmp(entry->data_key_of, slot->sealed.id, PL_KV_ID_BYTES) == 0 ? entry->data_key
                                                                            : NULL;
}

/* ---- Decrypting ------------------------------------------------------------------------------ */

static pl_err read_parts(struct pl_wr *out, const struct pl_kv_entry *entry,
                         const struct pl_sealed *s)
{
    struct pl_register reg PL_CLEANUP(pl_register_close) = {0};
    PL_TRY(pl_register_open(&reg, entry->hsm, 0));
    for (unsigned i = 0; i < s->parts; i++) {
        struct pl_cell cell PL_CLEANUP(pl_cell_free) = {0};
        pl_kv_part_name(cell.name, entry->cell.name, s->id, i);
        PL_TRY(pl_guarded_read(&reg, &cell, NULL));
        PL_REQUIRE(!cell.value.removed && strcmp(cell.value.policy, entry->policy) == 0,
                   NAME_UNKNOWN);
        pl_wr_bytes(out, cell.value.payload);
    }
    return pl_wr_end(out);
}

/* The cached handle may be of members that the key no longer has. */
static pl_err unwrap(struct pl_hsm_result **out, struct pl_kv *kv, struct pl_span name,
                     const char *policy, const struct pl_hsm_call *call)
{
    struct pl_hsm_key *key PL_CLEANUP(pl_hsm_key_cleanup) = NULL;
    struct pl_hsm_key *again PL_CLEANUP(pl_hsm_key_cleanup) = NULL;
    PL_TRY(pl_kv_key_open(&key, kv, name, policy));
    const pl_err e = pl_hsm_run(key, call, out);
    if (e == PL_OK)
        return PL_OK;
    struct pl_hsm_result *failure = pl_result_of_failure(e);
    pl_kv_key_forget(kv, key);
    if (pl_kv_key_open(&again, kv, name, policy) != PL_OK ||
        pl_span_eq(pl_wr_span(&key->descriptor), pl_wr_span(&again->descriptor)))
        return pl_result_deliver(NULL, failure);
    pl_hsm_result_free(failure);
    return pl_hsm_run(again, call, out);
}

/* An agent answers RESTORE_LOST with 404, and an application would then write a new secret over one
 * that a restore could bring back. */
static pl_err explain_lost_key(pl_err e, const struct pl_kv_entry *entry)
{
    return pl_hsm_explain(pl_anchor_has_losses(entry->hsm->anchor) ? e : PL_FAIL(RECOVER_FEW),
                          "%s is unreadable, because its key %s", entry->path, pl_hsm_detail());
}

pl_err pl_kv_unbox(struct pl_wr *out, const struct pl_kv_entry *entry,
                   const struct pl_kv_slot *slot, const char *policy)
{
    struct pl_wr parts PL_CLEANUP(pl_wr_free) = pl_wr_heap(BOX_MAX);
    struct pl_hsm_result *unwrapped PL_CLEANUP(pl_result_cleanup) = NULL;
    struct pl_kv_slot whole = *slot;
    struct pl_kv_unwrap use;
    if (slot->sealed.parts) {
        PL_TRY(read_parts(&parts, entry, &slot->sealed));
        whole.box = pl_wr_span(&parts);
    }
    PL_TRY(pl_kv_unwrap_of(&use, entry, &whole));
    struct pl_rd r = pl_rd(whole.box);
    (void)pl_rd_vec(&r, PL_KV_WRAPPED_MAX);
    const struct pl_span sealed = pl_rd_bytes(&r, pl_rd_left(&r));
    const struct pl_span context = pl_span(use.context, PL_KV_CONTEXT_BYTES);
    PL_REQUIRE(sealed.n > PL_GCM_TAG_BYTES, RECORD_ALTERED);
    const struct pl_hsm_result *key = pl_kv_data_key(entry, slot);
    if (!key) {
        const pl_err e = unwrap(&unwrapped, entry->kv, slot->key, policy, &use.call);
        if (pl_err_code(e) == PL_E_RESTORE_LOST)
            return explain_lost_key(e, entry);
        PL_TRY(e);
        key = unwrapped;
    }
    uint8_t *plain = pl_wr_take(out, sealed.n - PL_GCM_TAG_BYTES);
    PL_REQUIRE(plain, NO_MEMORY);
    PL_REQUIRE(key->n == PL_AES_KEY_BYTES &&
                   pl_gcm_open(entry->reg.crypto, plain, key->bytes, iv, context, sealed) == PL_OK,
               RECORD_ALTERED);
    return PL_OK;
}
