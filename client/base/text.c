/* The text encodings of keys, as people save them. */
#include "client/base/material.h"

#include <string.h>

enum { CHECKSUM_BYTES = 4, EXTENDED_KEY_CHARACTERS = 111 };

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
