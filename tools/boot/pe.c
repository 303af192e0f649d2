/* EFI applications: their sections, and the Authenticode digest under which they are measured. */
#include "tools/boot/predict.h"

#include <stdlib.h>
#include <string.h>

enum { /* PE32+, from Microsoft's "PE Format". */
       PE_OFFSET_AT = 0x3c,
       PE_OPTIONAL_AT = 24,
       PE_CHECKSUM_AT = 64,
       PE_CERTIFICATES_AT = 144,
       PE_SECTION_BYTES = 40,
       PE_SECTION_NAME_BYTES = 8,
       PE_SECTIONS_MAX = 96,
       PE32_PLUS = 0x20b,
};

struct image {
    struct pl_span file;
    bool bad;
    size_t n, bytes;
    struct pl_span part[PE_SECTIONS_MAX + 4];
};

static size_t field(struct image *image, size_t at, size_t bytes)
{
    size_t value = 0;
    image->bad |= at + bytes > image->file.n;
    while (!image->bad && bytes--)
        value = value << 8 | image->file.p[at + bytes];
    return value;
}

static void cover(struct image *image, size_t from, size_t to)
{
    image->bad |= from > to || to > image->file.n;
    if (!image->bad && from < to)
        image->part[image->n++] = pl_span_sub(image->file, from, to - from);
}

static int by_address(const void *a, const void *b)
{
    const uint8_t *x = ((const struct pl_span *)a)->p;
    const uint8_t *y = ((const struct pl_span *)b)->p;
    return (x > y) - (x < y);
}

/* The digest covers the headers without the checksum and the signature's location, the sections in
 * the order of the file, and what follows them except the signature. */
static bool select_parts(struct image *image)
{
    const size_t pe = field(image, PE_OFFSET_AT, 4);
    const size_t optional = pe + PE_OPTIONAL_AT;
    const size_t sections = field(image, pe + 6, 2);
    const size_t table = optional + field(image, pe + 20, 2);
    size_t covered = field(image, optional + 60, 4);
    if (field(image, 0, 2) != 0x5a4d || field(image, pe, 4) != 0x4550 ||
        field(image, optional, 2) != PE32_PLUS || field(image, optional + 108, 4) < 5 ||
        sections > PE_SECTIONS_MAX)
        return false;
    cover(image, 0, optional + PE_CHECKSUM_AT);
    cover(image, optional + PE_CHECKSUM_AT + 4, optional + PE_CERTIFICATES_AT);
    cover(image, optional + PE_CERTIFICATES_AT + 8, covered);
    const size_t first = image->n;
    for (size_t i = 0; i < sections; i++) {
        const size_t bytes = field(image, table + i * PE_SECTION_BYTES + 16, 4);
        const size_t at = field(image, table + i * PE_SECTION_BYTES + 20, 4);
        if (bytes)
            cover(image, at, at + bytes);
        covered += bytes;
    }
    qsort(image->part + first, image->n - first, sizeof(*image->part), by_address);
    if (covered < image->file.n)
        cover(image, covered, image->file.n - field(image, optional + PE_CERTIFICATES_AT + 4, 4));
    return !image->bad;
}

int boot_authenticode(struct boot_prediction *p, struct boot_digest *out, struct pl_span file,
                      const char *path)
{
    struct image image = {.file = file};
    *out = (struct boot_digest){.given = true};
    if (p->status < 0 && !select_parts(&image))
        p->status = tool_usage(p->t, "%s is not a whole 64-bit EFI kernel image", path);
    return boot_check(p, path,
                      pl_tpm_hash(p->crypto, boot_bank(p), out->bytes, image.part, image.n));
}

struct pl_span boot_pe_section(struct pl_span file, const char *name)
{
    struct image image = {.file = file};
    struct pl_span found = {0};
    const size_t pe = field(&image, PE_OFFSET_AT, 4);
    const size_t sections = field(&image, pe + 6, 2);
    const size_t table = pe + PE_OPTIONAL_AT + field(&image, pe + 20, 2);
    for (size_t i = 0; i < sections && !image.bad; i++) {
        const size_t header = table + i * PE_SECTION_BYTES;
        const size_t bytes = field(&image, header + 8, 4);
        const size_t stored = field(&image, header + 16, 4);
        const size_t at = field(&image, header + 20, 4);
        if (!image.bad &&
            strncmp((const char *)file.p + header, name, PE_SECTION_NAME_BYTES) == 0 &&
            bytes <= stored && at + bytes <= file.n)
            found = pl_span_sub(file, at, bytes);
    }
    return found;
}
