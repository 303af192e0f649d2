#include "ledger/internal.h"

static const struct {
    const char *name, *text;
} kinds[] = {
#define PL_ENTRY(name, number, text) [number] = {#name, text},
#include "ledger/entry.def"
#undef PL_ENTRY
};
enum { KINDS = sizeof(kinds) / sizeof(*kinds) };

const char *pl_entry_name(unsigned kind) { return kind < KINDS ? kinds[kind].name : NULL; }

const char *pl_entry_text(unsigned kind) { return kind < KINDS ? kinds[kind].text : NULL; }

/* A key of the epoch, told apart from its others by the label. */
static pl_err derive(struct pl_crypto *c, uint8_t out[static 32], const uint8_t *root,
                     const struct pl_epoch *e, const char *label)
{
    uint8_t mem[32 + PL_VAULT_ID_BYTES + 8];
    struct pl_wr info = pl_wr_fixed(mem, sizeof(mem));
    pl_wr_str(&info, label);
    pl_wr_bytes(&info, PL_ARR(e->vault_id));
    pl_wr_be64(&info, e->number);
    PL_TRY(pl_wr_end(&info));
    return pl_hkdf(c, out, 32, pl_span(root, PL_ROOT_KEY_BYTES), PL_ARR(e->salt),
                   pl_wr_span(&info));
}

pl_err pl_epoch_begin(struct pl_crypto *c, struct pl_epoch *out, const struct pl_epoch_start *start)
{
    *out = (struct pl_epoch){.number = start->number, .index = start->end->index};
    PL_REQUIRE(start->secret, LOG_FORGOTTEN);
    memcpy(out->vault_id, start->vault_id, sizeof(out->vault_id));
    memcpy(out->salt, start->salt, sizeof(out->salt));
    memcpy(out->tag, start->end->tag, sizeof(out->tag));
    PL_TRY(derive(c, out->key, start->secret, out, "pleiad log frame 1"));
    uint8_t salt_key[PL_SHA256_BYTES];
    pl_err e = derive(c, salt_key, start->secret, out, "pleiad log entry salt 1");
    if (e == PL_OK)
        e = pl_hmac_prepare(&out->salt_key, PL_ARR(salt_key));
    pl_wipe(salt_key, sizeof(salt_key));
    return e;
}

pl_err pl_entry_salt(struct pl_crypto *c, uint8_t out[static PL_SHA256_BYTES],
                     const struct pl_epoch *e, uint64_t index)
{
    uint8_t be[8];
    (void)c;
    pl_put_be64(be, index);
    return pl_hmac_with(&e->salt_key, out, &(struct pl_span){be, sizeof(be)}, 1);
}

pl_err pl_blanks_begin(struct pl_crypto *c, struct pl_blanks *out,
                       const uint8_t root[static PL_ROOT_KEY_BYTES])
{
    return pl_hkdf(c, out->key, sizeof(out->key), pl_span(root, PL_ROOT_KEY_BYTES),
                   pl_span(NULL, 0), PL_LIT("pleiad blank leaves 1"));
}

pl_err pl_blanks_make(struct pl_crypto *c, struct pl_hash *out, const struct pl_blanks *b,
                      uint64_t tile)
{
    static const uint8_t zeros[PL_TILE_WIDTH * PL_SHA256_BYTES];
    uint8_t iv[PL_GCM_IV_BYTES] = {0}, stream[sizeof(zeros) + PL_GCM_TAG_BYTES];
    pl_put_be64(iv + PL_GCM_IV_BYTES - 8, tile);
    PL_TRY(pl_gcm_seal(c, stream, b->key, iv, pl_span(NULL, 0), PL_ARR(zeros)));
    memcpy(out, stream, sizeof(zeros));
    return PL_OK;
}

void pl_blank_write(uint8_t out[static PL_BLANK_BODY_BYTES], uint64_t until)
{
    pl_put_be64(out, until);
}

pl_err pl_blank_read(uint64_t *out_until, const struct pl_entry *entry)
{
    struct pl_rd r = pl_rd(entry->body);
    *out_until = pl_rd_be64(&r);
    PL_REQUIRE(entry->kind == PL_ENTRY_BLANK && pl_rd_end(&r) == PL_OK &&
                   *out_until > entry->index && *out_until < PL_TREE_MAX,
               FRAME_ENTRIES);
    return PL_OK;
}

pl_err pl_entry_commitment(struct pl_crypto *c, uint8_t out[static PL_SHA256_BYTES],
                           const uint8_t salt[static PL_SHA256_BYTES], const struct pl_entry *entry)
{
    const uint8_t kind[2] = {(uint8_t)(entry->kind >> 8), (uint8_t)entry->kind};
    const struct pl_span parts[] = {pl_span(salt, PL_SHA256_BYTES), PL_ARR(kind), entry->body};
    return pl_sha256(c, out, parts, 3);
}
