/* A listing that continues the folder's last one. Each vault lists what has changed since its
 * cursor, and its other slots come from a file, so the result is that of a listing from the start.
 * A vault that does not answer now contributes nothing.
 *
 * keys/.records/.plain and .guarded have a magic line, 12 bytes of nonce, and the encoding of
 * kept_slots.c under AES-256-GCM. The associated data are the roster's digest and the kind of the
 * records. A file that does not open is ignored, so either may be removed at any time. */
#include "client/records/register/kept_slots.h"
#include "client/records/kinds/kv_entry.h"
#include "client/records/sync/internal.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

/* The file has its writer's judgement of each pin, and a program doubts the pins of a key whose
 * descriptor it cannot read. Raise this number with each new kind of descriptor. */
#define MAGIC "pleiad-listing-4\n"

enum {
    FILE_BYTES = 1 << 30,
    GROWTH_BYTES = 1 << 16,
    FULL_PASS_S = 24 * 3600, /* a vault is not taken at its earlier word for longer */
    DOUBTFUL_MAX = 128,      /* reading more of them one by one is slower than a full pass */
};

struct keeper {
    struct pl_list_watcher watcher; /* first */
    const struct pl_register *reg;
    struct pl_listing *listing;
    char path[PL_HSM_PATH_SIZE];
    struct pl_wr file; /* decrypted in place, behind `kept` */
    struct pl_kept_slots kept;
    struct pl_kv_entry *entry; /* for rewriting KV entries */
    uint64_t unkept;           /* the vaults that must list everything again next time */
    uint64_t paged;            /* those that have sent a page, and what the last has said: */
    uint64_t dropped[PL_VAULTS_MAX];
    bool lacks_memory; /* so an outdated slot may still count */

    /* The slots that have to be read again: those with one of the flags `doubts`. */
    unsigned doubts;
    struct doubtful {
        char name[PL_HSM_NAME_MAX + 1]; /* empty if the slot is not at its name's address */
        uint8_t address[32];
        uint64_t vaults;
    } doubtful[DOUBTFUL_MAX];
    size_t doubtfuls;
};

static void keeper_free(struct keeper **k)
{
    if (!*k)
        return;
    (*k)->listing->watcher = NULL;
    pl_kept_slots_free(&(*k)->kept);
    pl_wr_free(&(*k)->file);
    pl_kv_entry_free((*k)->entry);
    free(*k);
}

/* ---- The file -------------------------------------------------------------------------------- */

struct seal {
    uint8_t key[PL_AES_KEY_BYTES], bound[33];
};

static void wipe_seal(struct seal *s) { pl_wipe(s, sizeof(*s)); }

static pl_err seal_of(struct seal *out, const struct keeper *k)
{
    const struct pl_register *reg = k->reg;
    memcpy(out->bound, reg->by.roster, sizeof(reg->by.roster));
    out->bound[sizeof(reg->by.roster)] = k->listing->guarded;
    return pl_hkdf(reg->crypto, out->key, sizeof(out->key), PL_ARR(reg->instance),
                   PL_ARR(reg->team), PL_LIT(MAGIC));
}

/* A writer that has to grow would copy and wipe the large file several times. */
static struct pl_wr writer_for(size_t bytes)
{
    struct pl_wr w = pl_wr_heap(bytes);
    (void)pl_wr_take(&w, bytes);
    w.n = 0;
    w.max = FILE_BYTES;
    return w;
}

static pl_err read_file(struct keeper *k)
{
    struct seal seal PL_CLEANUP(wipe_seal) = {0};
    struct stat file;
    PL_REQUIRE(stat(k->path, &file) == 0 && file.st_size <= FILE_BYTES, FILE_MISSING);
    k->file = writer_for((size_t)file.st_size);
    PL_TRY(pl_file_read(&k->file, k->path, FILE_BYTES));
    struct pl_rd r = pl_rd(pl_wr_span(&k->file));
    const bool has_magic = pl_span_is(pl_rd_bytes(&r, strlen(MAGIC)), MAGIC);
    const struct pl_span nonce = pl_rd_bytes(&r, PL_GCM_IV_BYTES);
    const struct pl_span sealed = pl_rd_bytes(&r, pl_rd_left(&r));
    PL_REQUIRE(has_magic && !r.bad && sealed.n > PL_GCM_TAG_BYTES, RECORD_ALTERED);
    uint8_t *text = k->file.p + (sealed.p - k->file.p);
    PL_TRY(seal_of(&seal, k));
    PL_TRY(pl_gcm_open(k->reg->crypto, text, seal.key, nonce.p, PL_ARR(seal.bound), sealed));
    return pl_kept_slots_read(&k->kept, pl_span(text, sealed.n - PL_GCM_TAG_BYTES), k->reg->n);
}

static pl_err write_file(const struct keeper *k)
{
    const struct pl_hsm *hsm = k->reg->arg;
    struct pl_wr file PL_CLEANUP(pl_wr_free) = writer_for(k->file.n + GROWTH_BYTES);
    struct seal seal PL_CLEANUP(wipe_seal) = {0};
    pl_wr_str(&file, MAGIC);
    pl_wr_zeros(&file, PL_GCM_IV_BYTES);
    const size_t header = file.n;
    PL_TRY(pl_kept_slots_write(&file, &k->kept, k->reg->crypto, k->reg->n));
    const size_t n = file.n - header;
    PL_REQUIRE(pl_wr_take(&file, PL_GCM_TAG_BYTES), NO_MEMORY);
    uint8_t *text = file.p + header, *nonce = text - PL_GCM_IV_BYTES;
    PL_TRY(seal_of(&seal, k));
    PL_TRY(pl_entropy(nonce, PL_GCM_IV_BYTES));
    PL_TRY(
        pl_gcm_seal(k->reg->crypto, text, seal.key, nonce, PL_ARR(seal.bound), pl_span(text, n)));
    PL_TRY(pl_cache_open(&(struct pl_cache){0}, k->reg->crypto, hsm->folder));
    return pl_file_write(k->path, pl_wr_span(&file), 0600, PL_FILE_REPLACE_CACHED);
}

/* ---- What the vaults list now ---------------------------------------------------------------- */

/* A vault's operator can undo a pending page. A record that is dropped during a listing may be on
 * one of its earlier pages, and no later listing would learn of that. */
static void on_page(struct pl_list_watcher *w, size_t vault, uint64_t from,
                    const struct pl_api_record_page *m)
{
    struct keeper *k = (struct keeper *)(void *)w;
    const uint64_t bit = UINT64_C(1) << vault;
    if (from == 0)
        pl_kept_slots_clear(&k->kept, bit);
    if (m->pending || (from != 0 && (k->paged & bit) && m->dropped != k->dropped[vault]))
        k->unkept |= bit;
    k->paged |= bit;
    k->dropped[vault] = m->dropped;
}

/* Whoever has a box and may use the KV key could read a value after it was destroyed. Of the
 * metadata, a listing needs only to know that there is some, and when the secret was created. */
static pl_err without_contents(struct pl_wr *out, struct pl_kv_entry *entry,
                               const struct pl_value *v)
{
    char metadata[48] = "{}";
    uint64_t created = 0;
    PL_TRY(pl_kv_entry_parse(entry, v));
    PL_EACH_SLOT(slot, &entry->slots)
        slot->box = (struct pl_span){0};
    if (pl_undecimal(&created, pl_json_member(pl_wr_span(&entry->metadata), "created")) == PL_OK)
        (void)snprintf(metadata, sizeof(metadata), "{\"created\":%" PRIu64 "}", created);
    if (entry->metadata.n)
        PL_TRY(pl_kv_set_metadata(entry,
                                  (struct pl_bytes){(const uint8_t *)metadata, strlen(metadata)}));
    return pl_kv_entry_write_as_read(out, entry);
}

/* Writers sweep the promises of guarded records themselves, so those are left out. */
static pl_err keep_promise(struct keeper *k, size_t vault, const uint8_t address[static 32])
{
    const struct pl_slot_facts promise = {0};
    return pl_kept_slots_put(&k->kept, vault, address, k->listing->guarded ? NULL : &promise,
                             PL_KEPT_GARBAGE);
}

static pl_err keep_slot(struct keeper *k, size_t vault, const struct pl_api_record_slot *slot,
                        struct pl_slot_facts facts)
{
    struct pl_wr payload PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_RECORD_BYTES);
    unsigned flags = slot->pin.n && !slot->pin.v->has_handle ? PL_KEPT_DORMANT : 0;
    if (facts.inherited) {
        facts = (struct pl_slot_facts){.inherited = facts.inherited,
                                       .doubted = facts.inherited->doubted};
        return pl_kept_slots_put(&k->kept, vault, facts.inherited->address, &facts, flags);
    }
    if (!facts.value) { /* anything but a promise would need its bytes */
        PL_REQUIRE(!slot->serial && !slot->pin.n, RECORD_ALTERED);
        return keep_promise(k, vault, slot->address);
    }
    struct pl_value value = *facts.value;
    flags |= value.removed && !k->listing->guarded ? PL_KEPT_GARBAGE : 0;
    const bool is_entry = !value.removed && pl_kv_name_kind(pl_span_str(value.name)) == PL_KV_ENTRY;
    PL_TRY(is_entry ? without_contents(&payload, k->entry, &value) : PL_OK);
    if (is_entry || k->listing->guarded)
        value.payload = pl_wr_span(&payload);
    facts.value = &value;
    return pl_kept_slots_put(&k->kept, vault, slot->address, &facts, flags);
}

static void on_slot(struct pl_list_watcher *w, size_t vault, const struct pl_api_record_slot *slot,
                    const struct pl_slot_facts *facts)
{
    struct keeper *k = (struct keeper *)(void *)w;
    if (keep_slot(k, vault, slot, *facts) == PL_OK)
        return;
    k->unkept |= UINT64_C(1) << vault;
    if (pl_kept_slots_put(&k->kept, vault, slot->address, NULL, 0) != PL_OK)
        k->lacks_memory = true;
}

/* ---- What they have listed before ------------------------------------------------------------ */

static pl_err note_doubtful(void *arg, const uint64_t vaults[static PL_KEPT_FLAGS],
                            struct pl_kept_content *content)
{
    struct keeper *k = arg;
    PL_REQUIRE(k->doubtfuls < DOUBTFUL_MAX, LIST_LONG);
    struct doubtful *d = &k->doubtful[k->doubtfuls++];
    *d = (struct doubtful){0};
    for (unsigned flags = 0; flags < PL_KEPT_FLAGS; flags++)
        d->vaults |= vaults[flags];
    if (content->facts.value)
        memcpy(d->name, content->value.name, sizeof(d->name));
    else
        memcpy(d->address, content->address, sizeof(d->address));
    return PL_OK;
}

static pl_err find_doubtful(struct keeper *k)
{
    k->doubtfuls = 0;
    return pl_kept_slots_each(&k->kept, k->doubts, note_doubtful, k);
}

static pl_err take_read(struct keeper *k, size_t vault, const struct pl_hsm_result *answer)
{
    struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_record_page m;
    PL_TRY(pl_page_read(&m, &memory, answer));
    PL_REQUIRE(!k->listing->fenced || !m.pending, WITNESSES_AWAY);
    k->unkept |= (uint64_t)(m.pending || !m.slots.n) << vault;
    return m.slots.n ? pl_listing_add(k->listing, k->reg, vault, m.slots.v) : PL_OK;
}

/* A pin counts again once its deleted copy is restored, although its record has not changed. A pin
 * whose copy has ended meanwhile needs no such care, since it only concerns that copy. */
static pl_err read_again(struct keeper *k, const struct doubtful *d)
{
    struct pl_asked x PL_CLEANUP(pl_asked_free) = {.op = PL_REGISTER_READ,
                                                   .vaults = d->vaults & k->listing->vaults};
    struct pl_api_record_request m = {
        .has_address = true, .has_pins = k->reg->by.pins, .pins = true};
    memcpy(m.address, d->address, sizeof(m.address));
    if (*d->name)
        PL_TRY(pl_asked_about(&x, k->reg, d->name, m, (struct pl_ballot){0}));
    for (size_t i = 0; !*d->name && i < k->reg->n; i++)
        PL_TRY(pl_asked_put(&x, i, &m));
    PL_TRY(k->reg->exchange(k->reg, &x));
    for (size_t i = 0; i < k->reg->n; i++) {
        const pl_err e = x.answer[i] ? take_read(k, i, x.answer[i]) : PL_OK;
        if (e != PL_OK)
            pl_listing_lose(k->listing, k->reg, i, e);
    }
    return PL_OK;
}

static pl_err replay_inherited(const struct keeper *k, uint64_t vaults, struct pl_inherited record)
{
    for (record.vault = 0; record.vault < k->reg->n; record.vault++)
        if (vaults >> record.vault & 1)
            PL_TRY(pl_listing_add_inherited(k->listing, k->reg, &record, 0));
    return PL_OK;
}

static pl_err replay(void *arg, const uint64_t vaults[static PL_KEPT_FLAGS],
                     struct pl_kept_content *content)
{
    const struct keeper *k = arg;
    struct pl_slot_facts *facts = &content->facts;
    for (unsigned flags = 0; flags < PL_KEPT_FLAGS; flags++) {
        const uint64_t listed = vaults[flags] & k->listing->vaults;
        if (!listed || (flags & k->doubts))
            continue;
        facts->pinned = flags & PL_KEPT_PINNED;
        facts->doubted = content->inherited.doubted = flags & PL_KEPT_DOUBTED;
        if (facts->inherited)
            PL_TRY(replay_inherited(k, listed, content->inherited));
        else if (facts->value)
            PL_TRY(pl_listing_add_facts(k->listing, k->reg, listed, facts,
                                        pl_promise_of_accept(k->reg, facts->value->ballot)));
    }
    return PL_OK;
}

/* ---- The whole ------------------------------------------------------------------------------- */

static void begin(struct keeper *k)
{
    const int64_t now_s = time(NULL);
    const bool continues = read_file(k) == PL_OK && k->kept.begun_s <= now_s &&
                           k->kept.begun_s > now_s - FULL_PASS_S && find_doubtful(k) == PL_OK;
    if (!continues) {
        pl_kept_slots_free(&k->kept);
        k->kept.begun_s = now_s;
    }
    memcpy(k->listing->cursor, k->kept.cursor, sizeof(k->kept.cursor));
    k->listing->watcher = &k->watcher;
}

/* The file is only a cache, so a folder that cannot be written is no error. */
static void save(struct keeper *k)
{
    const struct pl_listing *l = k->listing;
    bool has_changed = k->unkept != 0;
    for (size_t i = 0; i < k->reg->n; i++) {
        const uint64_t cursor = k->paged >> i & 1 ? l->cursor[i] : k->kept.cursor[i];
        has_changed |= cursor != k->kept.cursor[i];
        k->kept.cursor[i] = cursor;
    }
    pl_kept_slots_clear(&k->kept, k->unkept);
    if (has_changed)
        (void)!write_file(k);
}

pl_err pl_register_list_kept(const struct pl_register *reg, struct pl_listing *l)
{
    struct pl_hsm *hsm = reg->arg;
    PL_ASSERT(!l->names);
    if (!reg->anchor || !pl_sync_has_cache(hsm))
        return pl_register_list(reg, l);
    struct keeper *k PL_CLEANUP(keeper_free) = calloc(1, sizeof(*k));
    PL_REQUIRE(k, NO_MEMORY);
    k->watcher = (struct pl_list_watcher){on_page, on_slot};
    k->reg = reg;
    k->listing = l;
    k->doubts = PL_KEPT_DORMANT | (l->fenced ? PL_KEPT_GARBAGE : 0);
    PL_TRY(pl_store_cache_path(k->path, hsm->folder, l->guarded ? PL_CACHE_GUARDED : PL_CACHE_PLAIN,
                               ""));
    PL_TRY(pl_kv_entry_new(&k->entry, hsm, NULL, ""));
    begin(k);
    PL_TRY(pl_register_list(reg, l));
    PL_TRY(find_doubtful(k));
    for (size_t i = 0; i < k->doubtfuls; i++)
        PL_TRY(read_again(k, &k->doubtful[i]));
    PL_REQUIRE(!k->lacks_memory, NO_MEMORY);
    PL_TRY(pl_kept_slots_each(&k->kept, 0, replay, k));
    save(k);
    /* The listing has nothing from the other vaults, so whoever continues it must ask for all. */
    for (size_t i = 0; i < reg->n; i++)
        l->cursor[i] = l->vaults >> i & 1 ? l->cursor[i] : 0;
    l->restarted = l->vaults;
    return pl_listing_finish(l, reg);
}
