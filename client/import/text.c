/* The text encodings of keys, as people save them. */
#include "client/import/material.h"

#include <string.h>

enum { CHECKSUM_BYTES = 4, EXTENDED_KEY_CHARACTERS = 111 };

static bool is_space(uint8_t c) { return c == ' ' || c == '\t' || c == '\r' || c == '\n'; }

struct pl_span pl_trimmed(struct pl_span text)
{
    while (text.n && is_space(text.p[0]))
        text = pl_span_sub(text, 1, text.n - 1);
    while (text.n && is_space(text.p[text.n - 1]))
        text.n--;
    return text;
}

struct pl_span pl_text_from(struct pl_span text, const char *word)
{
    const uint8_t *at = text.n ? memmem(text.p, text.n, word, strlen(word)) : NULL;
    return pl_span(at, at ? text.n - (size_t)(at - text.p) : 0);
}

/* `low` is the offset of a code unit's low byte: 0 for little endian, 1 for big endian. */
static bool is_wide_ascii(struct pl_span file, size_t low)
{
    if (file.n < 4 || file.n % 2 || file.p[low] != 0xff || file.p[1 - low] != 0xfe)
        return false;
    for (size_t i = 2; i < file.n; i += 2)
        if (file.p[i + 1 - low] != 0 || file.p[i + low] >= 0x80)
            return false;
    return true;
}

void pl_plain_text(struct pl_wr *out, struct pl_span file)
{
    const size_t low = file.n && file.p[0] == 0xfe;
    if (!is_wide_ascii(file, low)) {
        pl_wr_bytes(out, pl_without_bom(file));
        return;
    }
    for (size_t i = 2; i < file.n; i += 2)
        pl_wr_u8(out, file.p[i + low]);
}

bool pl_decode_hex(struct pl_wr *out, struct pl_span text)
{
    struct pl_wr digits PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_IMPORT_KEY_FILE_MAX);
    text = pl_trimmed(text);
    const bool prefixed = text.n > 2 && text.p[0] == '0' && (text.p[1] | 0x20) == 'x';
    for (size_t i = prefixed ? 2 : 0; i < text.n; i++) {
        const uint8_t c = text.p[i];
        if (!is_space(c) && c != ':')
            pl_wr_u8(&digits, c >= 'A' && c <= 'F' ? (uint8_t)(c | 0x20) : c);
    }
    if (pl_wr_end(&digits) != PL_OK || digits.n == 0 || digits.n % 2)
        return false;
    uint8_t *raw = pl_wr_take(out, digits.n / 2);
    return raw && pl_unhex(raw, digits.n / 2, pl_wr_span(&digits)) == PL_OK;
}

bool pl_decode_base64(struct pl_wr *out, struct pl_span text)
{
    struct pl_wr url PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_IMPORT_KEY_FILE_MAX);
    size_t n = 0;
    text = pl_trimmed(text);
    while (text.n && text.p[text.n - 1] == '=')
        text.n--;
    for (size_t i = 0; i < text.n; i++) {
        const uint8_t c = text.p[i];
        if (c == '+' || c == '/')
            pl_wr_u8(&url, c == '+' ? '-' : '_');
        else if (!is_space(c))
            pl_wr_u8(&url, c);
    }
    const size_t size = url.n * 3 / 4;
    uint8_t *raw = size && pl_wr_end(&url) == PL_OK ? pl_wr_take(out, size) : NULL;
    return raw && pl_unb64u(raw, size, &n, pl_wr_span(&url)) == PL_OK && n == size;
}

static bool has_checksum(const uint8_t bytes[static PL_XPRV_BYTES + CHECKSUM_BYTES])
{
    struct pl_crypto *c = NULL;
    uint8_t once[32], twice[32];
    const bool ok = pl_crypto_new(&c) == PL_OK &&
                    pl_sha256_one(c, once, pl_span(bytes, PL_XPRV_BYTES)) == PL_OK &&
                    pl_sha256_one(c, twice, PL_ARR(once)) == PL_OK &&
                    pl_ct_eq(twice, bytes + PL_XPRV_BYTES, CHECKSUM_BYTES);
    pl_crypto_free(c);
    return ok;
}

bool pl_decode_extended_key_vartime(struct pl_wr *out, struct pl_span text)
{
    static const char alphabet[] = "123456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz";
    uint8_t bytes[PL_XPRV_BYTES + CHECKSUM_BYTES] = {0};
    bool ok = text.n == EXTENDED_KEY_CHARACTERS;
    for (size_t i = 0; ok && i < text.n; i++) {
        const char *digit = memchr(alphabet, text.p[i], sizeof(alphabet) - 1);
        unsigned carry = digit ? (unsigned)(digit - alphabet) : 0;
        for (size_t j = sizeof(bytes); j-- > 0; carry >>= 8) {
            carry += 58u * bytes[j];
            bytes[j] = (uint8_t)carry;
        }
        ok = digit && carry == 0;
    }
    ok = ok && has_checksum(bytes);
    if (ok)
        pl_wr_bytes(out, pl_span(bytes, PL_XPRV_BYTES));
    pl_wipe(bytes, sizeof(bytes));
    return ok && pl_wr_end(out) == PL_OK;
}
