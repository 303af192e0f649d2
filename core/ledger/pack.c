#include "ledger/pack.h"

#include "ledger/internal.h"

static const char magic[8] = {'P', 'L', 'P', 'A', 'C', 'K', '0', '1'};
enum {
    CLEAR = sizeof(magic) + PL_VAULT_ID_BYTES + 16 + PL_EPOCH_SALT_BYTES,
    ROWS_BYTES = PL_PACK_TABLE_BYTES - CLEAR - PL_GCM_TAG_BYTES,
    SIZE_STEPS = 32, /* between two powers of two */
};
static_assert(PL_PACK_SECTIONS * sizeof(struct pl_section) <= ROWS_BYTES, "the table has room");

/* ---- The table ---- */

static const uint8_t table_nonce[PL_GCM_IV_BYTES]; /* each table has a key of its own */

static pl_err derive(struct pl_crypto *c, uint8_t out[static PL_AES_KEY_BYTES],
                     const uint8_t *secret, const uint8_t *salt, struct pl_span label)
{
    PL_REQUIRE(secret, LOG_FORGOTTEN);
    return pl_hkdf(c, out, PL_AES_KEY_BYTES, pl_span(secret, PL_ROOT_KEY_BYTES),
                   pl_span(salt, PL_EPOCH_SALT_BYTES), label);
}

static pl_err table_key(struct pl_crypto *c, uint8_t out[static PL_AES_KEY_BYTES],
                        const struct pl_pack *pack, const struct pl_vault_root *root,
                        const uint8_t *salt)
{
    return derive(c, out, pl_root_secret(root, pack->epoch + pack->sections - 1), salt,
                  PL_LIT("pleiad pack table 1"));
}

static void write_section(struct pl_wr *w, const struct pl_section *s)
{
    pl_wr_be64(w, s->first);
    pl_wr_be64(w, s->end);
    pl_wr_be64(w, s->frames);
    pl_wr_be64(w, s->bytes);
    pl_wr_bytes(w, PL_ARR(s->salt));
    pl_wr_bytes(w, PL_ARR(s->before));
    pl_wr_bytes(w, PL_ARR(s->tag));
    pl_wr_bytes(w, PL_ARR(s->key_salt));
}

static pl_err read_section(struct pl_section *s, struct pl_rd *r, const struct pl_section *previous)
{
    s->first = pl_rd_be64(r);
    s->end = pl_rd_be64(r);
    s->frames = pl_rd_be64(r);
    s->bytes = pl_rd_be64(r);
    pl_rd_copy(r, s->salt, sizeof(s->salt));
    pl_rd_copy(r, s->before, sizeof(s->before));
    pl_rd_copy(r, s->tag, sizeof(s->tag));
    pl_rd_copy(r, s->key_salt, sizeof(s->key_salt));
    PL_REQUIRE(s->first < s->end && s->end < PL_INDEX_ANY && s->frames > 0, FRAME_HEADER);
    PL_REQUIRE(s->bytes > 0 && s->bytes <= PL_SECTION_BYTES_MAX &&
                   s->bytes % PL_LOG_BLOCK_BYTES == 0,
               FRAME_HEADER);
    PL_REQUIRE(!previous || (previous->end <= s->first &&
                             pl_span_eq(PL_ARR(previous->tag), PL_ARR(s->before))),
               FRAME_CHAIN);
    return PL_OK;
}

pl_err pl_pack_seal(struct pl_crypto *c, uint8_t out[static PL_PACK_TABLE_BYTES],
                    const struct pl_pack *pack, const struct pl_vault_root *root,
                    const uint8_t salt[static PL_EPOCH_SALT_BYTES])
{
    uint8_t key[PL_AES_KEY_BYTES];
    struct pl_wr w = pl_wr_fixed(out, PL_PACK_TABLE_BYTES);
    PL_ASSERT(pack->sections > 0 && pack->sections <= PL_PACK_SECTIONS);
    pl_wr_bytes(&w, PL_ARR(magic));
    pl_wr_bytes(&w, PL_ARR(pack->vault_id));
    pl_wr_be64(&w, pack->epoch);
    pl_wr_be64(&w, pack->sections);
    pl_wr_bytes(&w, pl_span(salt, PL_EPOCH_SALT_BYTES));
    for (size_t i = 0; i < pack->sections; i++)
        write_section(&w, &pack->section[i]);
    pl_wr_zeros(&w, PL_PACK_TABLE_BYTES - w.n);
    pl_err e = table_key(c, key, pack, root, salt);
    if (e == PL_OK)
        e = pl_gcm_seal(c, out + CLEAR, key, table_nonce, pl_span(out, CLEAR),
                        pl_span(out + CLEAR, ROWS_BYTES));
    pl_wipe(key, sizeof(key));
    return e;
}

static pl_err read_clear(struct pl_pack *out, const uint8_t *in, const uint8_t *vault_id)
{
    struct pl_rd r = pl_rd(pl_span(in, CLEAR));
    PL_REQUIRE(pl_span_eq(pl_rd_bytes(&r, sizeof(magic)), PL_ARR(magic)), FRAME_HEADER);
    pl_rd_copy(&r, out->vault_id, sizeof(out->vault_id));
    out->epoch = pl_rd_be64(&r);
    out->sections = pl_rd_be64(&r);
    PL_REQUIRE(out->sections > 0 && out->sections <= PL_PACK_SECTIONS && out->epoch > 0 &&
                   out->epoch < UINT64_MAX - out->sections,
               FRAME_HEADER);
    PL_REQUIRE(memcmp(out->vault_id, vault_id, PL_VAULT_ID_BYTES) == 0, FRAME_VAULT);
    return PL_OK;
}

pl_err pl_pack_open(struct pl_crypto *c, struct pl_pack *out,
                    const uint8_t in[static PL_PACK_TABLE_BYTES], const struct pl_vault_root *root,
                    const uint8_t vault_id[static PL_VAULT_ID_BYTES])
{
    uint8_t key[PL_AES_KEY_BYTES], rows[ROWS_BYTES];
    PL_TRY(read_clear(out, in, vault_id));
    pl_err e = table_key(c, key, out, root, in + CLEAR - PL_EPOCH_SALT_BYTES);
    if (e == PL_OK)
        e = pl_gcm_open(c, rows, key, table_nonce, pl_span(in, CLEAR),
                        pl_span(in + CLEAR, PL_PACK_TABLE_BYTES - CLEAR));
    pl_wipe(key, sizeof(key));
    PL_REQUIRE(pl_err_code(e) != PL_E_DECRYPT, FRAME_SEAL);
    PL_TRY(e);
    struct pl_rd r = pl_rd(PL_ARR(rows));
    for (size_t i = 0; i < out->sections; i++)
        PL_TRY(read_section(&out->section[i], &r, i ? &out->section[i - 1] : NULL));
    return PL_OK;
}

/* ---- Chunks ---- */

uint64_t pl_section_bytes(uint64_t stream_bytes)
{
    const uint64_t chunks = (stream_bytes + PL_PACK_CHUNK_PLAIN - 1) / PL_PACK_CHUNK_PLAIN;
    const uint64_t least = stream_bytes + chunks * PL_GCM_TAG_BYTES;
    uint64_t step = PL_LOG_BLOCK_BYTES;
    while (least / step >= (uint64_t)2 * SIZE_STEPS)
        step *= 2;
    return (least + step - 1) / step * step;
}

pl_err pl_section_key(struct pl_crypto *c, uint8_t out[static PL_AES_KEY_BYTES],
                      const struct pl_pack *pack, size_t i, const struct pl_vault_root *root)
{
    return derive(c, out, pl_root_secret(root, pack->epoch + i), pack->section[i].key_salt,
                  PL_LIT("pleiad pack section 1"));
}

pl_err pl_chunk_seal(struct pl_crypto *c, uint8_t *mem, size_t n,
                     const uint8_t key[static PL_AES_KEY_BYTES], uint64_t number)
{
    uint8_t iv[PL_GCM_IV_BYTES] = {0};
    PL_ASSERT(n > PL_GCM_TAG_BYTES && n <= PL_PACK_CHUNK_BYTES);
    pl_put_be64(iv + PL_GCM_IV_BYTES - 8, number);
    return pl_gcm_seal(c, mem, key, iv, pl_span(NULL, 0), pl_span(mem, n - PL_GCM_TAG_BYTES));
}

pl_err pl_chunk_open(struct pl_crypto *c, uint8_t *mem, size_t n,
                     const uint8_t key[static PL_AES_KEY_BYTES], uint64_t number)
{
    uint8_t iv[PL_GCM_IV_BYTES] = {0};
    PL_ASSERT(n > PL_GCM_TAG_BYTES && n <= PL_PACK_CHUNK_BYTES);
    pl_put_be64(iv + PL_GCM_IV_BYTES - 8, number);
    const pl_err e = pl_gcm_open(c, mem, key, iv, pl_span(NULL, 0), pl_span(mem, n));
    PL_REQUIRE(pl_err_code(e) != PL_E_DECRYPT, FRAME_SEAL);
    return e;
}

/* ---- Frames in the stream ---- */

static void write_leb128(struct pl_wr *w, uint64_t v)
{
    for (; v >= 0x80; v >>= 7)
        pl_wr_u8(w, (uint8_t)(v | 0x80));
    pl_wr_u8(w, (uint8_t)v);
}

/* Up to 63 bits. */
static uint64_t read_leb128(struct pl_rd *r)
{
    uint64_t v = 0;
    for (unsigned shift = 0; shift < 63; shift += 7) {
        const uint8_t byte = pl_rd_u8(r);
        v |= (uint64_t)(byte & 0x7f) << shift;
        if (byte < 0x80)
            return v;
    }
    r->bad = true;
    return 0;
}

struct pl_span pl_packed_write(struct pl_wr *head, const struct pl_frame_reader *frame,
                               uint64_t previous_end, const uint8_t tag[static PL_GCM_TAG_BYTES])
{
    struct pl_frame_reader rest = *frame;
    struct pl_entry entry;
    size_t bytes = 0;
    PL_ASSERT(frame->index >= previous_end);
    while (pl_frame_next(&rest, &entry))
        bytes += PL_ENTRY_OVERHEAD + entry.body.n;
    write_leb128(head, frame->index - previous_end);
    write_leb128(head, frame->left);
    write_leb128(head, bytes);
    pl_wr_bytes(head, pl_span(tag, PL_PACKED_TAG_BYTES));
    return pl_span(frame->rd.p, bytes);
}

struct head {
    uint64_t gap, count, bytes;
    struct pl_span tag;
};

static pl_err read_head(struct head *out, struct pl_rd *r)
{
    out->gap = read_leb128(r);
    out->count = read_leb128(r);
    out->bytes = read_leb128(r);
    out->tag = pl_rd_bytes(r, PL_PACKED_TAG_BYTES);
    PL_REQUIRE(!r->bad && out->bytes <= PL_FRAME_BYTES_MAX - PL_FRAME_OVERHEAD &&
                   out->count <= out->bytes,
               FRAME_ENTRIES);
    return PL_OK;
}

pl_err pl_packed_length(size_t *out, struct pl_span in)
{
    struct pl_rd r = pl_rd(in);
    struct head h;
    PL_TRY(read_head(&h, &r));
    *out = in.n - pl_rd_left(&r) + (size_t)h.bytes;
    return PL_OK;
}

pl_err pl_packed_read(struct pl_frame_reader *out, struct pl_epoch *e,
                      const struct pl_section *section, struct pl_span in)
{
    struct pl_rd r = pl_rd(in);
    struct head h;
    PL_ASSERT(e->sequence < section->frames && e->index <= section->end);
    PL_TRY(read_head(&h, &r));
    const struct pl_span entries = pl_rd_bytes(&r, (size_t)h.bytes);
    const uint64_t room = section->end - e->index;
    const bool last = e->sequence + 1 == section->frames;
    PL_REQUIRE(!r.bad && h.gap + h.count <= room && last == (h.gap + h.count == room),
               FRAME_ENTRIES);
    *out = (struct pl_frame_reader){pl_rd(entries), e->index + h.gap, (uint32_t)h.count};
    PL_TRY(pl_frame_check(out));
    memcpy(e->tag, section->tag, sizeof(e->tag));
    if (!last)
        memcpy(e->tag, h.tag.p, h.tag.n);
    e->sequence++;
    e->index = out->index + out->left;
    return PL_OK;
}
