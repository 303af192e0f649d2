/* A label is 12 bytes of nonce, and under AES-256-GCM: vec name, vec path, zeros. The zeros pad it
 * to a multiple of 256 bytes. Each record has its own key. */
#include "client/records/kinds/kv_label.h"
#include "client/records/guarded/internal.h"
#include "private/secrets.h"

#include <string.h>

enum { BLOCK = 256, OVERHEAD = PL_GCM_IV_BYTES + PL_GCM_TAG_BYTES };

struct key {
    uint8_t bytes[PL_AES_KEY_BYTES];
};

static void wipe_key(struct key *k) { pl_wipe(k, sizeof(*k)); }

static pl_err derive(struct key *out, const struct pl_register *reg, const uint8_t id[static 32])
{
    return pl_register_derive(out->bytes, sizeof(out->bytes), reg, "pleiad record label 1", id);
}

pl_err pl_kv_label_seal(struct pl_wr *out, const struct pl_register *reg, const char *name,
                        const char *path)
{
    struct key key PL_CLEANUP(wipe_key) = {0};
    uint8_t bytes[PL_LABEL_BYTES - OVERHEAD], id[32];
    struct pl_wr plain = pl_wr_fixed(bytes, sizeof(bytes));
    *out = pl_wr_heap(PL_LABEL_BYTES);
    pl_wr_vec(&plain, pl_span_str(name));
    pl_wr_vec(&plain, pl_span_str(path));
    pl_wr_zeros(&plain, (BLOCK - (plain.n + OVERHEAD) % BLOCK) % BLOCK);
    PL_TRY(pl_wr_end(&plain));
    uint8_t *nonce = pl_wr_take(out, plain.n + OVERHEAD);
    PL_REQUIRE(nonce, NO_MEMORY);
    PL_TRY(pl_guarded_id(id, reg, name));
    PL_TRY(derive(&key, reg, id));
    PL_TRY(pl_entropy(nonce, PL_GCM_IV_BYTES));
    return pl_gcm_seal(reg->crypto, nonce + PL_GCM_IV_BYTES, key.bytes, nonce, PL_ARR(id),
                       pl_wr_span(&plain));
}

static bool is_text(struct pl_span s) { return s.n && !memchr(s.p, 0, s.n) && pl_utf8_ok(s); }

pl_err pl_kv_label_parse(struct pl_kv_label *out, struct pl_crypto *c, struct pl_span plain)
{
    char entry[PL_HSM_NAME_MAX + 1];
    struct pl_rd r = pl_rd(plain);
    const struct pl_span name = pl_rd_vec(&r, PL_HSM_NAME_MAX);
    const struct pl_span path = pl_rd_vec(&r, PL_KV_PATH_MAX);
    *out = (struct pl_kv_label){0};
    PL_REQUIRE(!r.bad && is_text(name) && is_text(path) && pl_kv_name_kind(name), RECORD_ALTERED);
    PL_TRY(pl_kv_entry_name(entry, c, path));
    PL_REQUIRE(memcmp(name.p, entry, PL_KV_ENTRY_NAME) == 0, RECORD_ALTERED);
    memcpy(out->name, name.p, name.n);
    memcpy(out->path, path.p, path.n);
    return PL_OK;
}

pl_err pl_kv_label_open(struct pl_kv_label *out, const struct pl_register *reg,
                        const uint8_t id[static 32], struct pl_span sealed)
{
    struct key key PL_CLEANUP(wipe_key) = {0};
    uint8_t plain[PL_LABEL_BYTES], named[32];
    PL_REQUIRE(sealed.n > OVERHEAD && sealed.n <= sizeof(plain), RECORD_ALTERED);
    PL_TRY(derive(&key, reg, id));
    PL_REQUIRE(pl_gcm_open(reg->crypto, plain, key.bytes, sealed.p, pl_span(id, 32),
                           pl_span_sub(sealed, PL_GCM_IV_BYTES, sealed.n - PL_GCM_IV_BYTES)) ==
                   PL_OK,
               RECORD_ALTERED);
    PL_TRY(pl_kv_label_parse(out, reg->crypto, pl_span(plain, sealed.n - OVERHEAD)));
    PL_TRY(pl_guarded_id(named, reg, out->name));
    PL_REQUIRE(memcmp(named, id, sizeof(named)) == 0, RECORD_ALTERED);
    return PL_OK;
}

/* ---- Secrets that were changed without a label ----------------------------------------------- */

struct search {
    struct pl_kv_entry *reader;
    pl_secret_path_callback *each;
    void *arg;
};

static void search_free(struct search *s) { pl_kv_entry_free(s->reader); }

static void on_value(void *arg, const struct pl_value *v)
{
    struct search *s = arg;
    uint8_t id[32];
    if (v->removed || pl_kv_name_kind(pl_span_str(v->name)) != PL_KV_ENTRY ||
        pl_kv_entry_parse(s->reader, v) != PL_OK)
        return;
    if (is_text(pl_span_str(s->reader->path)) &&
        pl_guarded_id(id, &s->reader->reg, v->name) == PL_OK)
        s->each(s->arg, pl_hex32(id).text, s->reader->path);
}

pl_err pl_secret_paths(struct pl_hsm *hsm, pl_secret_path_callback *each, void *arg)
{
    struct search s PL_CLEANUP(search_free) = {.each = each, .arg = arg};
    struct pl_listing l PL_CLEANUP(pl_listing_free) = {
        .guarded = true, .newer = on_value, .arg = &s};
    pl_hsm_enter();
    PL_REQUIRE(pl_register_exists(hsm), TEAM_FOLDER);
    PL_TRY(pl_kv_entry_new(&s.reader, hsm, NULL, ""));
    return pl_register_list(&s.reader->reg, &l);
}
