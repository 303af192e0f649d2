/* A pack from any bytes. No table opens that was not sealed. Behind the seal, the bytes are tried
 * as the rows of a table and as the stream of a section, and what is read is written back. */
#include "fuzz.h"

#include "ledger/pack.h"

#include <string.h>

static const uint8_t salt[32] = {2}, vault_id[32] = {3};
static const struct pl_vault_root root = {.log = {{.from = 1, .secret = {1}}}};
static struct pl_crypto *c;

static void as_file(struct pl_span in)
{
    uint8_t table[PL_PACK_TABLE_BYTES] = {0};
    struct pl_pack pack;
    memcpy(table, in.p, in.n < sizeof(table) ? in.n : sizeof(table));
    FUZZ_CHECK(pl_err_class(pl_pack_open(c, &pack, table, &root, vault_id)) == PL_C_CORRUPT);
}

static void as_rows(struct pl_span in)
{
    uint8_t table[PL_PACK_TABLE_BYTES];
    struct pl_pack pack = {.vault_id = {3}, .epoch = 1}, got = {.epoch = 0};
    pack.sections = in.n / sizeof(struct pl_section);
    if (pack.sections == 0 || pack.sections > PL_PACK_SECTIONS)
        return;
    memcpy(pack.section, in.p, pack.sections * sizeof(struct pl_section));
    FUZZ_CHECK(pl_pack_seal(c, table, &pack, &root, salt) == PL_OK);
    const pl_err e = pl_pack_open(c, &got, table, &root, vault_id);
    FUZZ_CHECK(e == PL_OK ? memcmp(&got, &pack, sizeof(got)) == 0
                          : pl_err_class(e) == PL_C_CORRUPT);
}

static void as_chunk(struct pl_span in)
{
    static uint8_t chunk[PL_PACK_CHUNK_BYTES];
    uint8_t key[PL_AES_KEY_BYTES];
    const struct pl_pack pack = {.epoch = 1, .sections = 1};
    const size_t n = in.n < PL_PACK_CHUNK_PLAIN ? in.n : PL_PACK_CHUNK_PLAIN;
    FUZZ_CHECK(pl_section_bytes(in.n * 4096) > in.n * 4096);
    FUZZ_CHECK(pl_section_key(c, key, &pack, 0, &root) == PL_OK);
    for (uint64_t number = 0; number < 2; number++) {
        memcpy(chunk, in.p, n);
        FUZZ_CHECK(pl_chunk_seal(c, chunk, n + PL_GCM_TAG_BYTES, key, 1) == PL_OK);
        const pl_err e = pl_chunk_open(c, chunk, n + PL_GCM_TAG_BYTES, key, number);
        FUZZ_CHECK(number == 1 ? e == PL_OK && memcmp(chunk, in.p, n) == 0 : e != PL_OK);
    }
}

static void as_stream(struct pl_span in)
{
    const struct pl_section section = {.first = 5, .end = 300, .frames = 3};
    struct pl_epoch epoch = {.index = section.first};
    struct pl_frame_reader frame;
    size_t n;
    while (epoch.sequence < section.frames && pl_packed_length(&n, in) == PL_OK) {
        uint8_t mem[PL_PACKED_HEAD_MAX];
        struct pl_wr head = pl_wr_fixed(mem, sizeof(mem));
        const uint64_t end = epoch.index;
        FUZZ_CHECK(n <= PL_FRAME_BYTES_MAX);
        if (pl_packed_read(&frame, &epoch, &section, in) != PL_OK)
            return;
        const struct pl_span entries = pl_packed_write(&head, &frame, end, epoch.tag);
        FUZZ_CHECK(!head.bad && head.n + entries.n <= n && n <= in.n);
        FUZZ_CHECK(epoch.index > end && epoch.index <= section.end);
        in = pl_span_sub(in, n, in.n - n);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (!c)
        FUZZ_CHECK(pl_crypto_new(&c) == PL_OK);
    if (size == 0)
        return 0;
    as_file(pl_span(data, size));
    as_rows(pl_span(data, size));
    as_chunk(pl_span(data, size));
    as_stream(pl_span(data, size));
    return 0;
}
