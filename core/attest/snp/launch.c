/* OVMF's metadata (OvmfPkg/ResetVector), QEMU's table of kernel hashes, and KVM's initial state of
 * a processor (AMD 24593, table B-4), in the order in which the firmware measures them. */
#include "attest/snp/launch.h"

#include <string.h>

/* GUIDs in the byte order of UEFI. */
#define GUID_FOOTER   "\xde\x82\xb5\x96\xb2\x1f\xf7\x45\xba\xea\xa3\x66\xc5\x5a\x08\x2d"
#define GUID_RESET    "\xde\x71\xf7\x00\x7e\x1a\xcb\x4f\x89\x0e\x68\xc7\x7e\x2f\xb4\x4e"
#define GUID_METADATA "\x66\x65\x88\xdc\x4a\x98\x98\x47\xa7\x5e\x55\x85\xa7\xbf\x67\xcc"
#define GUID_HASHES   "\x1f\x37\x55\x72\x3b\x3a\x04\x4b\x92\x7b\x1d\xa6\xef\xa8\xd4\x54"
#define GUID_TABLE    "\x06\xd6\x38\x94\x22\x4f\xc9\x4c\xb4\x79\xa7\x93\xd4\x11\xfd\x21"
#define GUID_CMDLINE  "\xd8\x2d\xd0\x97\x20\xbd\x94\x4c\xaa\x78\xe7\x71\x4d\x36\xab\x2a"
#define GUID_INITRD   "\x31\xf7\xba\x44\x2f\x3a\xd7\x4b\x9a\xf1\x41\xe2\x91\x69\x78\x1d"
#define GUID_KERNEL   "\x37\x94\xe7\x4d\xd2\xab\x7f\x42\xb8\x35\xd5\xb1\x72\xd2\x04\x5b"

#define FIRMWARE_END  UINT64_C(0x100000000)
#define FIRST_ADDRESS UINT32_C(0xfffffff0) /* where the first processor starts */
#define VMSA_ADDRESS  UINT64_C(0xfffffffff000)

enum {
    PAGE_BYTES = 4096,
    PAGE_INFO_BYTES = 0x70,
    GUID_BYTES = 16,
    TAG_BYTES = 2 + GUID_BYTES, /* the length and GUID that end an entry of the footer */
    RESET_VECTOR_BYTES = 32,    /* between the footer and the end of the image */
    HASH_ENTRY_BYTES = TAG_BYTES + PL_SHA256_BYTES,
    HASH_TABLE_BYTES = TAG_BYTES + 3 * HASH_ENTRY_BYTES,
    SECTION_BYTES_MAX = 16 << 20,
};
enum page_type { PAGE_NORMAL = 1, PAGE_VMSA = 2, PAGE_ZERO = 3, PAGE_SECRETS = 5, PAGE_CPUID = 6 };
enum { SECTION_MEMORY = 1, SECTION_SECRETS, SECTION_CPUID, SECTION_SVSM, SECTION_HASHES = 0x10 };

static void store(uint8_t *out, uint64_t value, size_t bytes)
{
    for (size_t i = 0; i < bytes; i++)
        out[i] = (uint8_t)(value >> (8 * i));
}

/* Extends the digest with one PAGE_INFO. `page` is NULL for types whose content is not measured. */
static pl_err add_page(struct pl_crypto *c, uint8_t digest[static PL_SHA384_BYTES],
                       enum page_type type, uint64_t address, const uint8_t *page)
{
    enum { CONTENTS = 0x30, LENGTH = 0x60, TYPE = 0x62, ADDRESS = 0x68 };
    uint8_t info[PAGE_INFO_BYTES] = {[LENGTH] = PAGE_INFO_BYTES, [TYPE] = (uint8_t)type};
    const struct pl_span whole = PL_ARR(info);
    memcpy(info, digest, PL_SHA384_BYTES);
    if (page)
        PL_TRY(pl_sha384(c, info + CONTENTS, &(struct pl_span){page, PAGE_BYTES}, 1));
    store(info + ADDRESS, address, sizeof(address));
    return pl_sha384(c, digest, &whole, 1);
}

/* ---- The firmware ---- */

/* Removes the last entry from *entries, and returns its content. Both are empty if it is malformed.
 */
static struct pl_span take_last(struct pl_span *entries, struct pl_span *out_guid)
{
    const struct pl_span all = *entries;
    *entries = *out_guid = pl_span(NULL, 0);
    if (all.n < TAG_BYTES)
        return *entries;
    struct pl_rd tag = pl_rd(pl_span_sub(all, all.n - TAG_BYTES, TAG_BYTES));
    const size_t n = pl_rd_le16(&tag);
    if (n < TAG_BYTES || n > all.n)
        return *entries;
    *out_guid = pl_rd_bytes(&tag, GUID_BYTES);
    *entries = pl_span_sub(all, 0, all.n - n);
    return pl_span_sub(all, all.n - n, n - TAG_BYTES);
}

/* The first word of the footer's entry with this GUID, or 0. */
static uint32_t footer_word(struct pl_span image, struct pl_span wanted)
{
    struct pl_span guid;
    struct pl_span before = pl_span_sub(image, 0, image.n - RESET_VECTOR_BYTES);
    struct pl_span entries = take_last(&before, &guid);
    if (!pl_span_eq(guid, PL_LIT(GUID_FOOTER)))
        return 0;
    while (entries.n > 0) {
        struct pl_rd content = pl_rd(take_last(&entries, &guid));
        if (pl_span_eq(guid, wanted))
            return pl_rd_le32(&content);
    }
    return 0;
}

static bool section_is_valid(const struct pl_snp_section *s, uint32_t hashes_address)
{
    if (s->address % PAGE_BYTES || s->bytes % PAGE_BYTES || s->bytes > SECTION_BYTES_MAX)
        return false;
    if (s->type == SECTION_MEMORY || s->type == SECTION_SVSM)
        return true;
    if (s->type == SECTION_HASHES)
        return s->bytes == PAGE_BYTES && hashes_address >= s->address &&
               hashes_address - s->address <= PAGE_BYTES - HASH_TABLE_BYTES;
    return (s->type == SECTION_SECRETS || s->type == SECTION_CPUID) && s->bytes == PAGE_BYTES;
}

static pl_err read_sections(struct pl_snp_firmware *out, struct pl_span image)
{
    const size_t from_end = footer_word(image, PL_LIT(GUID_METADATA));
    bool has_hashes = false;
    PL_REQUIRE(from_end <= image.n, SNP_FIRMWARE);
    struct pl_rd r = pl_rd(pl_span_sub(image, image.n - from_end, from_end));
    PL_REQUIRE(pl_span_is(pl_rd_bytes(&r, 4), "ASEV"), SNP_FIRMWARE);
    (void)pl_rd_le32(&r);                          /* the length, which the count implies */
    PL_REQUIRE(pl_rd_le32(&r) == 1, SNP_FIRMWARE); /* the version */
    out->sections = pl_rd_le32(&r);
    PL_REQUIRE(out->sections <= PL_SNP_SECTIONS_MAX, SNP_FIRMWARE);
    for (struct pl_snp_section *s = out->section; s < out->section + out->sections; s++) {
        s->address = pl_rd_le32(&r);
        s->bytes = pl_rd_le32(&r);
        s->type = pl_rd_le32(&r);
        PL_REQUIRE(!r.bad && section_is_valid(s, out->hashes_address), SNP_FIRMWARE);
        has_hashes |= s->type == SECTION_HASHES;
    }
    PL_REQUIRE(has_hashes, SNP_FIRMWARE);
    return PL_OK;
}

pl_err pl_snp_firmware_read(struct pl_crypto *c, struct pl_snp_firmware *out, struct pl_span image)
{
    PL_REQUIRE(image.n > 0 && image.n % PAGE_BYTES == 0 && image.n <= PL_SNP_FIRMWARE_MAX,
               SNP_FIRMWARE);
    *out = (struct pl_snp_firmware){.reset_address = footer_word(image, PL_LIT(GUID_RESET)),
                                    .hashes_address = footer_word(image, PL_LIT(GUID_HASHES))};
    PL_REQUIRE(out->reset_address && out->hashes_address, SNP_FIRMWARE);
    PL_TRY(read_sections(out, image));
    for (size_t at = 0; at < image.n; at += PAGE_BYTES)
        PL_TRY(add_page(c, out->digest, PAGE_NORMAL, FIRMWARE_END - image.n + at, image.p + at));
    return PL_OK;
}

/* ---- The launch ---- */

/* Writes HASH_TABLE_BYTES. The firmware starts only a kernel that matches them. */
static pl_err write_hashes(struct pl_crypto *c, uint8_t *out, const struct pl_snp_launch *launch)
{
    const struct {
        struct pl_span guid, part[2];
    } entries[] = {{PL_LIT(GUID_CMDLINE), {launch->cmdline, PL_LIT("\0")}},
                   {PL_LIT(GUID_INITRD), {launch->initrd}},
                   {PL_LIT(GUID_KERNEL), {launch->kernel}}};
    struct pl_wr w = pl_wr_fixed(out, HASH_TABLE_BYTES);
    pl_wr_bytes(&w, PL_LIT(GUID_TABLE));
    pl_wr_le16(&w, HASH_TABLE_BYTES);
    for (size_t i = 0; i < sizeof(entries) / sizeof(*entries); i++) {
        uint8_t hash[PL_SHA256_BYTES];
        PL_TRY(pl_sha256(c, hash, entries[i].part, 2));
        pl_wr_bytes(&w, entries[i].guid);
        pl_wr_le16(&w, HASH_ENTRY_BYTES);
        pl_wr_bytes(&w, PL_ARR(hash));
    }
    return pl_wr_end(&w);
}

static pl_err add_section(struct pl_crypto *c, uint8_t digest[static PL_SHA384_BYTES],
                          const struct pl_snp_section *s, const uint8_t *hashes_page)
{
    if (s->type == SECTION_HASHES)
        return add_page(c, digest, PAGE_NORMAL, s->address, hashes_page);
    const enum page_type type = s->type == SECTION_SECRETS ? PAGE_SECRETS
                                : s->type == SECTION_CPUID ? PAGE_CPUID
                                                           : PAGE_ZERO;
    for (uint64_t at = 0; at < s->bytes; at += PAGE_BYTES)
        PL_TRY(add_page(c, digest, type, s->address + at, NULL));
    return PL_OK;
}

/* A processor after reset, in real mode, with its code segment at `start`. */
static void write_vmsa(uint8_t out[static PAGE_BYTES], uint32_t start,
                       const struct pl_snp_launch *launch)
{
    /* ES, CS, SS, DS, FS, GS, GDTR, LDTR, IDTR and TR: selector, attributes, limit and base. */
    static const uint8_t attributes[] = {0x93, 0x9b, 0x93, 0x93, 0x93, 0x93, 0, 0x82, 0, 0x8b};
    enum { SEGMENT_BYTES = 16, ATTRIBUTES = 2, LIMIT = 4 };
    const struct {
        uint16_t offset, bytes;
        uint64_t value;
    } fields[] = {
        {0x010, 2, 0xf000},                /* CS's selector */
        {0x018, 8, start & 0xffff0000},    /* CS's base */
        {0x0d0, 8, 0x1000},                /* EFER: SVME */
        {0x148, 8, 0x40},                  /* CR4: MCE */
        {0x158, 8, 0x10},                  /* CR0: ET */
        {0x160, 8, 0x400},                 /* DR7 */
        {0x168, 8, 0xffff0ff0},            /* DR6 */
        {0x170, 8, 2},                     /* RFLAGS */
        {0x178, 8, start & 0xffff},        /* RIP */
        {0x268, 8, 0x0007040600070406},    /* G_PAT */
        {0x310, 8, launch->cpu_signature}, /* RDX */
        {0x3b0, 8, launch->features},      /* SEV_FEATURES */
        {0x3e8, 8, 1},                     /* XCR0 */
        {0x408, 4, 0x1f80},                /* MXCSR */
        {0x410, 2, 0x37f},                 /* X87_FCW */
    };
    memset(out, 0, PAGE_BYTES);
    for (size_t i = 0; i < sizeof(attributes); i++) {
        out[i * SEGMENT_BYTES + ATTRIBUTES] = attributes[i];
        store(out + i * SEGMENT_BYTES + LIMIT, 0xffff, 4);
    }
    for (size_t i = 0; i < sizeof(fields) / sizeof(*fields); i++)
        store(out + fields[i].offset, fields[i].value, fields[i].bytes);
}

pl_err pl_snp_launch_digest(struct pl_crypto *c, uint8_t out[static PL_SHA384_BYTES],
                            const struct pl_snp_firmware *firmware,
                            const struct pl_snp_launch *launch)
{
    uint8_t page[PAGE_BYTES] = {0};
    PL_ASSERT(launch->vcpus >= 1 && launch->vcpus <= PL_SNP_VCPUS_MAX);
    memcpy(out, firmware->digest, PL_SHA384_BYTES);
    PL_TRY(write_hashes(c, page + firmware->hashes_address % PAGE_BYTES, launch));
    for (size_t i = 0; i < firmware->sections; i++)
        PL_TRY(add_section(c, out, &firmware->section[i], page));
    for (unsigned i = 0; i < launch->vcpus; i++) {
        write_vmsa(page, i == 0 ? FIRST_ADDRESS : firmware->reset_address, launch);
        PL_TRY(add_page(c, out, PAGE_VMSA, VMSA_ADDRESS, page));
    }
    return PL_OK;
}
